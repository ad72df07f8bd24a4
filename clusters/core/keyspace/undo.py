"""The deletes that a user can undo, and where the earlier keys are read."""

import shlex
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from clusters.core.clock import Moment
from clusters.core.errors import SpecError, field_error, field_problem
from clusters.core.keyspace.encoding import common_prefix, key_from_text, key_to_text
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.keyspace.revisions import Revisions
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count

# In place of revisions: the newest delete
LAST = "last"
# In the progress of a rename: the revisions at which it deleted old keys
DELETED_AT = "deleted_at"
MAX_LISTED_DELETES = 30
MAX_DELETES_TEXT = 10_000
# Whether a larger delete's keys are still missing is estimated from so many.
MAX_SAMPLED_KEYS = 500
_NAMED_KEYS = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class PastData:
    """The keys at a `revision`, or those that `deletes` removed, as they were then.

    etcd has the revisions from `oldest` on; 0 means none. A snapshot and the change
    log must have the earlier ones.
    """

    revision: int = 0
    deletes: str = ""
    oldest: int = 0

    @property
    def live_deletes(self) -> Revisions:
        found = Revisions.parse(self.deletes)
        return found.after(self.oldest) if self.oldest else Revisions()

    @property
    def stored_deletes(self) -> Revisions:
        found = Revisions.parse(self.deletes)
        return found.until(self.oldest) if self.oldest else found

    @property
    def stored_until(self) -> int:
        """Return the last revision that is read from files, or 0 for none."""
        if self.deletes:
            return stored.last if (stored := self.stored_deletes) else 0
        return 0 if 0 < self.oldest <= self.revision else self.revision


@dataclass(frozen=True, kw_only=True, slots=True)
class DeleteView:
    """The `keys` that one transaction, a loop or the operation `rename` deleted.

    That was at `at` or, unless it `is_timed`, before. A loop began at `since`. Of the
    `sample` of its keys, those in `absent` do not exist now, and no later delete has
    them. `missing` counts all such keys.
    """

    revisions: Revisions
    keys: int
    at: Moment | None = None
    since: Moment | None = None
    is_timed: bool = False
    rename: str = ""
    sample: tuple[str, ...] = ()
    absent: frozenset[str] = frozenset()
    missing: int = 0

    @property
    def id(self) -> str:
        return self.rename or str(self.revisions)

    @property
    def before(self) -> int:
        return self.revisions.first - 1

    @property
    def last(self) -> int:
        return self.revisions.last

    @property
    def is_loop(self) -> bool:
        return not self.rename and self.revisions.count > 1

    @property
    def first_keys(self) -> tuple[str, ...]:
        return self.sample[:_NAMED_KEYS]

    @property
    def prefix(self) -> str | None:
        """Return what its keys share, if they are all known."""
        if self.revisions.count > 1 or len(self.sample) < self.keys:
            return None
        return key_to_text(common_prefix([*map(key_from_text, self.sample)]))

    def with_absent(self, absent: Collection[str]) -> DeleteView:
        """Count the missing keys. Without a sample, all are assumed to be missing."""
        own = frozenset(key for key in self.sample if key in absent)
        share = len(own) / len(self.sample) if self.sample else 1
        return replace(self, absent=own, missing=round(self.keys * share))


@dataclass(frozen=True, kw_only=True, slots=True)
class FoundDeletes:
    """The deletes, newest first.

    Unless `is_complete`, the search may have missed the last one. If it `has_more`,
    it ended before the start of the history.
    """

    deletes: Sequence[DeleteView] = ()
    is_complete: bool = False
    has_more: bool = False

    @property
    def last(self) -> DeleteView | None:
        """Return the last delete that has not been undone."""
        return next((one for one in self.deletes if one.missing), None)

    def choose_last(self, revision: int, *, changed: bool) -> Revisions:
        """Return the newest delete up to a revision, if that takes no guess.

        An earlier delete may have been deliberate, so it never stands in.
        """
        deletes = [one for one in self.deletes if not 0 < revision < one.last]
        if not self.is_complete:
            text = say(
                "The search for the last delete did not finish. Give its revision or a "
                "longer prefix, or try again."
            )
        elif deletes and (changed or deletes[0].missing):
            if not deletes[0].is_loop:
                return deletes[0].revisions
            text = say(
                "The last {count} deletes followed each other closely, and may belong "
                "together. To undo all of them, give {all}; for only the last, {last}.",
                count=deletes[0].keys,
                all=deletes[0].id,
                last=deletes[0].last,
            )
        elif earlier := [one.id for one in deletes if one.missing]:
            text = say(
                "No key of the last delete is missing. To undo an earlier delete, give "
                "its revision: {deletes}.",
                deletes=", ".join(earlier),
            )
        else:
            text = say(
                "No delete under this prefix was found whose keys are still missing. "
                "A compaction erases deletes from etcd's history. After one, restore "
                "the keys from a snapshot."
            )
        raise field_error("deletes", "no_such_delete", text)

    def find_others(
        self, chosen: Revisions, returning: Collection[str]
    ) -> list[DeleteView]:
        """Return the deletes whose keys stay missing if the chosen ones are undone."""
        own = [one for one in self.deletes if chosen.covers(one.revisions)]
        back = {*returning, *(key for one in own for key in one.sample)}
        others = (one for one in self.deletes if one.missing and one not in own)
        counted = (one.with_absent(one.absent - back) for one in others)
        return [one for one in counted if one.missing]


def take_sample[T](keys: Sequence[T]) -> tuple[T, ...]:
    """Return the first keys, and others at even distances."""
    step = -(-len(keys) // MAX_SAMPLED_KEYS) or 1
    return (*keys[:_NAMED_KEYS], *keys[_NAMED_KEYS::step])


def describe_others(others: Sequence[DeleteView], *, has_more: bool) -> Iterator[Text]:
    """Say what else is missing under the prefix."""
    if count := sum(one.missing for one in others):
        is_exact = all(len(one.sample) == one.keys for one in others)
        number = f"{count:,}"
        yield say_count(
            count,
            "{number} more key is missing, from another delete (ID {deletes}).",
            "{number} more keys are missing, from other deletes (IDs {deletes}).",
            number=number if is_exact else say("About {number}", number=number),
            deletes=", ".join(one.id for one in reversed(others)),
        )
    if has_more:
        yield say("Keys of earlier deletes may be missing too.")


def describe_left_alone(count: int) -> Text:
    if not count:
        return NOTHING
    return say_count(
        count,
        "{count} key exists again with another value, and is left alone.",
        "{count} keys exist again with other values, and are left alone.",
    )


def build_undo_command(name: str, prefix: str, deletes: str) -> str:
    words = ["etcdpanel", "key", "restore", name, "--undo-delete", deletes]
    return shlex.join([*words, f"--prefix={prefix}"] if prefix else words)


def advise_rename_undo(name: str, operation: str) -> Text:
    return say(
        "You can bring the old keys back (etcdpanel key restore {name} --undo-delete "
        "{id}).",
        name=name,
        id=operation,
    )


class HistoryGoneError(SpecError):
    """Nothing has the wanted keys. `snapshot` is the ID of an earlier one that may."""

    def __init__(self, field: str, snapshot: str) -> None:
        self.snapshot = snapshot
        text = say(
            "These keys cannot be restored: etcd has compacted their history, and "
            "neither the change log nor a snapshot has it."
        )
        if snapshot:
            advice = say(
                "The earlier snapshot {id} may have some of them, with the values of "
                "its time.",
                id=snapshot[:8],
            )
            text = join_sentences(text, advice)
        super().__init__([field_problem(field, REVISION_COMPACTED, text)])
