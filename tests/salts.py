"""Makes the false positives of the agent's sets of names reproducible."""

from random import Random
from types import SimpleNamespace
from unittest.mock import patch

from etcd_operator.agent_api import name_set


def seeded_salts(seed):
    """Return a context in which the salts of the sets depend only on `seed`."""
    random = Random(seed)  # noqa: S311 - it has to be predictable
    return patch.object(name_set, "secrets", SimpleNamespace(token_hex=lambda size: random.randbytes(size).hex()))
