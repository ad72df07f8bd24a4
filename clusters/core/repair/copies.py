"""Copies of a cluster's data, and how their histories relate."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.alerts.conditions import join_sentences
from clusters.core.external.members import ExternalMember
from clusters.core.text import NOTHING, Text, say, say_count

FINGERPRINT_LENGTH = 12
DIFFERING = "differing"


@dataclass(frozen=True, kw_only=True, slots=True)
class DataCopy:
    """A member's data, or a snapshot. IDs are hexadecimal, and empty if unknown.

    `unread` counts the WAL's entries that the database lacks, up to its last write.
    `position` is the term and index of the WAL's last entry. `origin` is the
    fingerprint of the file from which the data was restored. `alarms` has each one's
    kind and member.
    """

    fingerprint: str
    revision: int = 0
    keys: int | None = None
    size: int = 0
    version: tuple[int, ...] = ()
    cluster_id: str = ""
    member_id: str = ""
    members: tuple[ExternalMember, ...] = ()
    alarms: frozenset[tuple[str, str]] = frozenset()
    position: tuple[int, int] | None = None
    origin: str = ""
    unread: int = 0
    damage: Text = NOTHING
    is_readable: bool = True
    can_start: bool = True

    @property
    def is_complete(self) -> bool:
        """Whether all the writes that it holds have been read."""
        return self.is_readable and not (self.unread or self.damage)

    @property
    def is_written(self) -> bool:
        return self.revision > 1

    def would_override(self, kept: "DataCopy") -> bool:
        """Return whether Raft could elect it although it lacks writes of `kept`."""
        is_ahead = self.position and kept.position and self.position > kept.position
        return self.revision < kept.revision and bool(is_ahead or not self.is_written)

    def describe_doubt(self, name: str) -> Text:
        """Say why it is not complete."""
        if not self.is_readable:
            text = say("The data of {name} cannot be read.", name=name)
            return join_sentences(text, self.damage)
        if self.unread:
            text = say_count(
                self.unread,
                "The WAL of {name} has an entry that was not read, and that can be an "
                "acknowledged write.",
                "The WAL of {name} has {count} entries that were not read, and that "
                "can be acknowledged writes.",
                name=name,
            )
            return join_sentences(text, self.damage)
        if self.damage:
            text = say("The WAL of {name} may have further writes.", name=name)
            return join_sentences(text, self.damage)
        return NOTHING


class Relation(StrEnum):
    """How the history of the copy with the higher revision relates to the other's."""

    EQUAL = "equal"
    CONTAINS = "contains"
    DIVERGED = "diverged"
    CANNOT_TELL = "cannot_tell"


@dataclass(frozen=True, kw_only=True, slots=True)
class Difference:
    """Two copies by fingerprint. The revision of `newer` is at least that of `older`.

    The counts are of current keys. `unconfirmed` are those of `older` that `newer`
    neither has nor has rewritten since; they are counted only for CANNOT_TELL.
    `examples` has some of the keys that only one has, by its fingerprint, and some that
    are DIFFERING.
    """

    newer: str
    older: str
    relation: Relation
    only_newer: int = 0
    only_older: int = 0
    differing: int = 0
    unconfirmed: int = 0
    examples: Mapping[str, tuple[str, ...]] = field(default_factory=dict)

    def describe(self, newer: str, older: str) -> Text:
        """Say it in words, given the names of the copies."""
        names = {"name": newer, "other": older}
        if self.relation is Relation.EQUAL:
            return say("{name} and {other} are equal.", **names)
        if self.relation is Relation.CONTAINS:
            verdict = say("{name} contains {other}, and has later writes.", **names)
        elif self.relation is Relation.DIVERGED:
            verdict = say("{name} and {other} have diverged.", **names)
        else:
            verdict = say(
                "Cannot tell whether {name} contains {other}, because a compaction or "
                "restore has removed that history. Keys of {other} of which {name} has "
                "no record, perhaps after deleting them: {count}.",
                count=self.unconfirmed,
                **names,
            )
        return join_sentences(
            verdict,
            self._describe_keys(newer, self.only_newer, self.newer),
            self._describe_keys(older, self.only_older, self.older),
            self._describe_deletes(newer, older),
            self._describe_differing(),
        )

    def _describe_deletes(self, newer: str, older: str) -> Text:
        """The copy that has more keys can be the one that has lost a write."""
        if self.relation is Relation.CONTAINS and self.only_older:
            return say(
                "{name} has deleted these, so keeping {other} brings them back.",
                name=newer,
                other=older,
            )
        if self.relation is Relation.DIVERGED and (self.only_newer or self.only_older):
            return say("A key that only one has may have been deleted in the other.")
        return NOTHING

    def _describe_differing(self) -> Text:
        count = self.differing
        if not (keys := self._list_examples(DIFFERING, count)):
            return say("Keys whose value or revisions differ: {count}.", count=count)
        return say(
            "Keys whose value or revisions differ: {count} ({examples}).",
            count=count,
            examples=keys,
        )

    def _list_examples(self, which: str, count: int) -> str:
        keys = self.examples.get(which, ())
        return ", ".join(keys + ("…",) * (0 < len(keys) < count))

    def _describe_keys(self, name: str, count: int, fingerprint: str) -> Text:
        if not (keys := self._list_examples(fingerprint, count)):
            return say("Keys only in {name}: {count}.", name=name, count=count)
        return say(
            "Keys only in {name}: {count} ({examples}).",
            name=name,
            count=count,
            examples=keys,
        )


@dataclass(frozen=True, slots=True)
class Comparison:
    """The differences between pairs of readable copies."""

    differences: tuple[Difference, ...] = ()

    def find(self, one: str, other: str) -> Difference | None:
        """Return the difference between two fingerprints, if they were compared."""
        if one == other:
            return Difference(newer=one, older=one, relation=Relation.EQUAL)
        pair = {one, other}
        return next((d for d in self.differences if {d.newer, d.older} == pair), None)

    def are_equal(self, one: str, other: str) -> bool:
        found = self.find(one, other)
        return found is not None and found.relation is Relation.EQUAL

    def covers(self, kept: DataCopy, other: DataCopy) -> bool:
        """Return whether `other` can be set aside unasked if `kept` is kept."""
        holders = filter(None, (kept.fingerprint, kept.origin))
        return other.is_complete and (
            not other.is_written
            or any(self._holds(one, other.fingerprint) for one in holders)
        )

    def _holds(self, kept: str, other: str) -> bool:
        found = self.find(kept, other)
        if found is None or found.relation is Relation.DIVERGED:
            return False
        is_newer = found.newer == kept or found.relation is Relation.EQUAL
        return is_newer and not found.unconfirmed

    def describe_loss(self, names: tuple[str, str], *copies: DataCopy) -> Text:
        """Say what the second copy holds that the first one, which is kept, lacks."""
        (kept, other), (kept_name, name) = copies, names
        found = self.find(kept.fingerprint, other.fingerprint)
        if found is None or found.relation is Relation.CANNOT_TELL:
            found = self.find(kept.origin, other.fingerprint) or found
        compared = NOTHING
        if found and kept.fingerprint != other.fingerprint:
            is_newer = found.newer == other.fingerprint
            compared = found.describe(*(name, kept_name) if is_newer else names)
        return join_sentences(compared, other.describe_doubt(name))
