"""The highest revision that a cluster was seen at, and whether it went back.

etcd's revision only rises. When it falls, the data was reset or restored, even if
names, token and therefore all IDs are the same.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any, Self

WATERMARK_KEY = "reached"


@dataclass(frozen=True, kw_only=True, slots=True)
class RevisionWatermark:
    """The highest revision and when it was last reported; the lower one that followed,
    and when.

    A fall stays recorded until a user accepts it: the new data may soon pass the old
    revision. An accepted one has no `revision`.
    """

    revision: int = 0
    seen_at: str = ""
    fell_to: int = 0
    fell_at: str = ""

    @classmethod
    def from_facts(cls, facts: Mapping[str, Any]) -> Self:
        """As it is kept among the facts of a cluster."""
        return cls(**facts.get(WATERMARK_KEY, {}))

    def as_facts(self) -> dict[str, Any]:
        return {WATERMARK_KEY: asdict(self)}

    @property
    def went_back(self) -> bool:
        """And nobody has accepted it."""
        return self.fell_to > 0 and self.revision > 0

    def advance(self, revision: int, now: str) -> Self:
        """With what members answered after this was read; 0: none told its revision."""
        if self.went_back or not revision:
            return self
        if revision < self.revision:
            return replace(self, fell_to=revision, fell_at=now)
        return type(self)(revision=revision, seen_at=now)

    def accepted(self) -> Self:
        """The next look begins with what it hears."""
        return replace(self, revision=0)

    def merge(self, latest: Self, before: Self) -> Self:
        """The correct value when another worker stored `latest` after this one read
        `before`.

        Only a user's acceptance lowers a revision.
        """
        if latest.revision < before.revision or latest.went_back:
            return latest
        return self if self.went_back or self.revision >= latest.revision else latest
