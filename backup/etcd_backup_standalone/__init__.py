"""Starts `etcd-backup` where it is installed without the operator.

The wheel of ../pyproject.toml keeps `etcd_backup` and its copy of `etcd_operator` in this folder. So no other
distribution owns these files, and none can replace or remove them.
"""

import sys
from pathlib import Path


def main() -> None:
    """Run the command with the packages in this folder."""
    sys.path.insert(0, str(Path(__file__).parent))

    from etcd_backup.__main__ import main as run

    run()
