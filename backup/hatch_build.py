"""Adds the files that pyproject.toml lists under `include`, most of which are outside this folder.

A source distribution has them at their place in the wheel already, so a build from it adds nothing.
"""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class Include(BuildHookInterface):  # type: ignore[type-arg]  # its parameters differ between releases
    """The build hook."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:  # noqa: ARG002 - Hatch's signature
        """Add the files, unless this is a source distribution."""
        if not Path(self.root, "PKG-INFO").exists():
            build_data["force_include"].update(self.config["include"])
