"""A picture shows what stays on the terminal."""

from e2e.demo.pictures import drawn

RECEIVED = "Restore\n\r\x1b[Kearlier\r\x1b[K\x1b[32mlater\x1b[0m\n"


def test_a_picture_has_the_last_state_of_a_progress_bar_and_loads_nothing():
    svg = drawn("kubectl", RECEIVED)
    assert [word for word in ("kubectl", "Restore", "earlier", "later", "https:") if word in svg] == [
        "kubectl",
        "Restore",
        "later",
    ]
