"""I18: no condition contradicts its own message, another condition, or the rest of the status."""

import re

_STATUS = {
    "Available": {"Serving": "True", "MembersUnreachable": "Unknown"},
    "HasQuorum": {"QuorumHealthy": "True", "MembersUnreachable": "Unknown"},
    "Progressing": {"Reconciling": "True", "Waiting": "True"},
    "Degraded": {
        "MembersUnhealthy": "True",
        "AlarmRaised": "True",
        "DataDiffers": "True",
        "TooFewMembers": "True",
        "DataRolledBack": "True",
        "DataMayBeOld": "True",
        "MembersUnreachable": "Unknown",
    },
}
"""The status of a condition for each reason. With all others it is False."""

_COUNT = re.compile(r"(\d+) of (\d+) voters healthy, quorum is (\d+)")


def contradictions(status):
    """Yield what the conditions in `status` claim although it isn't so."""
    conditions = {each["type"]: each for each in status.get("conditions", ())}
    for kind in _STATUS.keys() & conditions.keys():
        if why := _of_one(conditions[kind], status):
            yield f"{conditions[kind]}: {why}"
    if conditions:
        yield from _between(conditions, status)


def _of_one(condition, status):
    reason, count = condition["reason"], _COUNT.fullmatch(condition["message"])
    if condition["status"] != _STATUS[condition["type"]].get(reason, "False"):
        return "its status doesn't match its reason"
    if count and (int(count[1]) >= int(count[3])) != (condition["status"] == "True"):
        return "its numbers say the opposite"
    if reason == "Bootstrapping" and "clusterID" in status:
        return "the cluster has an ID"
    if reason == "Restoring" and "clusterID" in status and "inPlace" not in status:
        return "the restore is complete"
    unhealthy = [each for each in status["members"] if each.get("role") == "Voter" and each["phase"] != "Healthy"]
    joining = status["membership"].get("joining", ())
    if reason == "AllMembersHealthy" and any(each["name"] not in joining for each in unhealthy):
        return f"these voters aren't: {unhealthy}"
    return None


def _between(conditions, status):
    holds = {kind for kind, each in conditions.items() if each["status"] == "True"}
    if "Available" in holds and "HasQuorum" not in holds:
        yield "Available without HasQuorum"
    if conditions["HasQuorum"]["reason"] == "NoQuorum" and conditions["Degraded"]["reason"] == "AllMembersHealthy":
        yield "all members are healthy, and there is no quorum"
    if ("Blocked" in holds) != bool(status["plan"]["blocked"]):
        yield f"{conditions['Blocked']}, but plan.blocked is {status['plan']['blocked']}"
    if status["phase"] == "Creating" and "clusterID" in status:
        yield "the phase is Creating, and the cluster has an ID"
