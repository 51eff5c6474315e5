"""Guards that keep a member that has run before from starting on an empty volume."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = mutations(
    "startcheck/peers.py",
    (
        "a slow start check waits for each peer's answer",
        "        answer = answers.get()\n        heard.add(answer.peer)",
        "        answer = answers.get(timeout=PEER_TIMEOUT)\n        heard.add(answer.peer)",
    ),
    ("a first member asks all peers", "while len(heard) < peers:", "while not heard:"),
    ("a quorum confirms that a member hasn't started", " and self._has_quorum():", ":"),
)
