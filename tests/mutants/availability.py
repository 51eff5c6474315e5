"""Guards without which clients would reach unready members, or an uneven spread would be misreported."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "resources/flags.py",
        (
            "members advertise the client Service, not their own",
            "urls={advertised_client}",
            "urls={advertised_client.replace(identity.client_service, member, 1)}",
        ),
    ),
    *mutations(
        "observation/members.py",
        ("a former leader is known by its earlier term", "each.raft_term > own.raft_term and", "False and"),
        ("a follower's later term leaves its leader in office", " and each.leader_id != own.member_id", ""),
        ("only a healthy member's term shows that a leader was replaced", "if view.healthy and not", "if not"),
    ),
    *mutations(
        "status/warnings.py",
        (
            "a node whose loss would cost the quorum is reported",
            '("on node", nodes, {node.name for node in usable}),',
            "",
        ),
        (
            "a zone whose loss would cost the quorum is reported",
            '("in zone", zones, {node.zone for node in usable} - {""}),',
            "",
        ),
        ("nodes without members count as free", "*observed.other_nodes", ""),
        (
            "there is no warning unless a better spread exists",
            " and survives_loss(len(places), ceil(len(places) / len(free)))",
            "",
        ),
        ("there is no warning if the user places the members", " or not pod.is_spread_by_operator", ""),
        ("an unready node is not free", "node.ready and ", ""),
        ("a cordoned node is not free", " and not node.cordoned", ""),
        ("a node outside the node selector is not free", " and selected", ""),
        ("a node with an untolerated taint is not free", " and not repelled", ""),
    ),
)
