"""`image.tag` and `image.digest`, which belong to one version of etcd.

Members may run another version than `spec.version` for a long time, for example while an upgrade waits for its backup.
So `status.pinnedImages` keeps the image of each version that is in use.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class Pin:
    """The image of `version`. Without a `tag`, it is `v<version>`."""

    version: str
    tag: str | None = None
    digest: str | None = None

    @classmethod
    def parse(cls, version: str, image: Mapping[str, str]) -> Self:
        """Parse `spec.image`, or an entry of `status.pinnedImages`."""
        return cls(version, image.get("tag"), image.get("digest"))

    @property
    def is_set(self) -> bool:
        """Whether it differs from the default image of the version."""
        return self != Pin(self.version)

    def to_json(self) -> dict[str, str]:
        """Return the entry of `status.pinnedImages`."""
        return {name: value for name, value in asdict(self).items() if value}
