"""Every scenario ends as expected, even if the operator crashes, loses requests, reads stale objects or writes late."""

from dataclasses import replace

from tests.simulation import scenarios, tls_modes
from tests.simulation.explore import Explorer
from tests.simulation.process_pool import Job

BY_NAME = {scenario.name: scenario for scenario in scenarios.ALL}

MAIN = (
    "create 3",
    "1 to 3",
    "3 to 1",
    "a volume is lost",
    "2 of 3 volumes emptied, container restarted in place, operator up",
    "upgrade from 3.6 to 3.7",
    "restored with 1 members",
    "2 of 3 volumes are put back",
)
"""The scenarios that are disturbed at every step in all ways, whatever `--disturb` says."""


class Undisturbed(Job):
    """A scenario that runs once, without a failure of the operator."""

    def __str__(self):
        return f"{self.name} (undisturbed)"

    def run(self, explorer):
        """Run the scenario. Raises Violated."""
        scenario = BY_NAME[self.name]
        explorer.explore(replace(scenario, disturbed_after=len(scenario.script) + 1))


class Sampled(Job):
    """A scenario with every 23rd disturbance. A step has about fifteen, and most steps occur in many scenarios."""

    def __str__(self):
        return f"{self.name} (sampled)"

    def run(self, explorer):
        """Run the scenario. Raises Violated."""
        explorer.explore(BY_NAME[self.name], every=23)


def pytest_generate_tests(metafunc):
    if "job" in metafunc.fixturenames:
        kind = {"all": Job, "sample": Sampled, "main": Undisturbed}[metafunc.config.getoption("disturb")]
        left_out = {*MAIN, *(tls_modes.LEFT_OUT if kind is Undisturbed else ())}
        metafunc.parametrize(
            "job", [*map(Job, MAIN), *(kind(name) for name in BY_NAME if name not in left_out)], ids=str
        )


def test_the_cluster_ends_as_expected_whatever_fails_during(explored, job):
    explored(job)


def test_the_samples_of_consecutive_days_together_have_each_disturbance_once(loop, monkeypatch):
    def disturbed(_explorer, _moments, skipped):
        tried.extend(place for place in range(10) if not next(skipped))
        return ()

    tried = []
    monkeypatch.setattr(Explorer, "_disturbed", disturbed)
    for day in (100, 101, 102):
        Explorer(loop, rotation=day).explore(BY_NAME["create 3"], every=3)
    assert sorted(tried) == list(range(10))


def test_the_names_of_scenarios_are_unique_and_include_the_main_ones():
    assert len(BY_NAME) == len(scenarios.ALL)
    assert set(MAIN) <= set(BY_NAME)
