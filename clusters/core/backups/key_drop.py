"""Recognize data from between a sharp drop in keys and their return."""

from collections.abc import Sequence
from dataclasses import dataclass

from clusters.core.backups.manifest import Manifest, get_snapshot_id
from clusters.core.backups.retention import is_sharp_drop
from clusters.core.clock import format_time
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count

AFTER_KEY_DROP = "after_key_drop"


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyDrop:
    """The numbers of keys `before` a drop, in the data, and `seen` since.

    `offer` is the last snapshot before the drop that can be restored, if any.
    """

    before: int
    keys: int
    seen: int
    offer: Manifest | None

    @property
    def summary(self) -> Text:
        return say_count(
            self.keys,
            "This data has only {keys} key, after a sharp drop from {before}. The "
            "cluster later had {seen}.",
            "This data has only {keys} keys, after a sharp drop from {before}. The "
            "cluster later had {seen}.",
            keys=f"{self.keys:,}",
            before=f"{self.before:,}",
            seen=f"{self.seen:,}",
        )

    @property
    def offer_text(self) -> Text:
        if self.offer is None:
            return NOTHING
        return say(
            "Snapshot {id} of {when} UTC has the data from before the drop.",
            id=str(get_snapshot_id(self.offer.key))[:8],
            when=format_time(self.offer.timestamp),
        )

    def describe(self) -> Text:
        return join_sentences(self.summary, self.offer_text)

    def describe_for_drill(self) -> Text:
        advice = say("If the cluster has the right keys now, take a snapshot.")
        return join_sentences(self.summary, advice, self.offer_text)


def find_drop(
    earlier: Sequence[Manifest], usable: Sequence[Manifest], keys: int, seen: int
) -> KeyDrop | None:
    """Return the last drop that data with `keys` has not made up for.

    `earlier` are the snapshots before the data, oldest first. If one of them already
    shows the drop, the cluster may simply have grown since an intended delete. The data
    must then lack a third of the keys that were `seen` later.
    """
    keys_of_next = keys
    for one in reversed(earlier):
        if is_sharp_drop(one.keys, max(keys_of_next, keys)):
            is_last = one is earlier[-1]
            if not (seen > keys if is_last else is_sharp_drop(seen, keys)):
                return None
            fuller = (s for s in reversed(usable) if is_sharp_drop(s.keys, keys))
            offer = next((s for s in fuller if s.revision <= one.revision), None)
            return KeyDrop(before=one.keys, keys=keys, seen=seen, offer=offer)
        keys_of_next = one.keys
    return None
