"""The result of comparing a snapshot's keys with those of a running cluster."""

from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.backups.kubernetes_keys import KubernetesKeys

# The kinds of live read.
COMPARE_KEYS = "compare_snapshot_keys"
COMPARE_VALUES = "compare_snapshot_values"

SNAPSHOT_DOWNLOADING = "snapshot_downloading"
PAGE_SIZE = 50
MAX_PAGE_SIZE = 200
# The names of keys that are chosen one by one are stored with the operation.
MAX_CHOSEN_KEYS = 500
MAX_CHOSEN_BYTES = 256 * 1024
# In etcd's database: a revision's key and metadata, and the unused part of its page.
_BYTES_PER_KEY, _PAGE_FILL = 50, 0.8


class KeyState(StrEnum):
    """How a key in the cluster differs from the snapshot. Only values are compared."""

    MISSING = "missing"
    CHANGED = "changed"
    ADDED = "added"
    UNCHANGED = "unchanged"


RESTORABLE = (KeyState.MISSING, KeyState.CHANGED)
DIFFERENCES = (*RESTORABLE, KeyState.ADDED)


@dataclass(frozen=True, kw_only=True, slots=True)
class ComparedKey:
    """One key, in its text form. A size is None where the key does not exist.

    `lease_expired` means that the key is missing or changed, and that the cluster no
    longer has the lease to which it is attached in the snapshot. `has_live_lease` means
    that the key has a lease in the cluster, and `had_lease` in the snapshot.
    """

    key: str
    state: str
    snapshot_size: int | None
    live_size: int | None
    lease_expired: bool
    has_live_lease: bool = False
    had_lease: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyCounts:
    """The number of keys in each state, and of those with an expired lease.

    `changed_leased` keys have a lease in the cluster. `changed_leased_expired` are
    those of them whose lease in the snapshot has expired.
    """

    missing: int = 0
    changed: int = 0
    added: int = 0
    unchanged: int = 0
    missing_lease_expired: int = 0
    changed_lease_expired: int = 0
    changed_leased: int = 0
    changed_leased_expired: int = 0

    @property
    def lease_expired(self) -> int:
        return self.missing_lease_expired + self.changed_lease_expired

    @property
    def live(self) -> int:
        """Return how many of the compared keys the cluster has."""
        return self.changed + self.added + self.unchanged

    def count_restorable(self, *, changed: bool, without_lease: bool) -> int:
        """Return how many keys a restore with these options would write.

        That includes those of `count_leased_targets`, which need acceptance.
        """
        total = self.missing + changed * self.changed
        expired = self.missing_lease_expired + changed * self.changed_lease_expired
        return total if without_lease else total - expired

    def count_leased_targets(self, *, changed: bool, without_lease: bool) -> int:
        """Return how many of the restorable keys have a lease in the cluster."""
        skipped = 0 if without_lease else self.changed_leased_expired
        return changed * (self.changed_leased - skipped)


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    """One page of a comparison with the cluster `cluster_id` at `revision`.

    `counts` cover all pages, and only the first page has them. `next` is the last key
    of this page if more follow. `kubernetes` covers all pages on the first page, and
    otherwise the listed keys.
    """

    revision: int
    cluster_id: str
    counts: KeyCounts | None
    keys: tuple[ComparedKey, ...]
    next: str | None
    kubernetes: tuple[KubernetesKeys, ...] = ()

    @property
    def has_leased_targets(self) -> bool:
        """Return whether a changed key of this page has a lease in the cluster."""
        return any(x.has_live_lease and x.state == KeyState.CHANGED for x in self.keys)


@dataclass(frozen=True, kw_only=True, slots=True)
class ComparedValues:
    """Both values of one key. A value is None where the key does not exist."""

    revision: int
    cluster_id: str
    key: ComparedKey
    snapshot_value: bytes | None = field(repr=False)
    live_value: bytes | None = field(repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class ComparisonQuery:
    """What to compare and list. Keys are in their text form.

    `keys` replace `prefix` if given. `states` and `after` select the listed keys.
    Without a `revision`, the cluster's current one is used.
    """

    prefix: str = ""
    keys: tuple[str, ...] = ()
    states: tuple[str, ...] = DIFFERENCES
    after: str = ""
    limit: int = PAGE_SIZE
    revision: int = 0


@dataclass(frozen=True, kw_only=True, slots=True)
class ComparisonPart:
    """The result of a few seconds of comparing, which continues at `resume_at`.

    `counts` leave out added keys, which are the rest of `live_count`. Only the part
    that ends the comparison has that number, and it is None if the panel's etcd user
    may not read the whole prefix.
    """

    revision: int
    cluster_id: str
    counts: KeyCounts
    live_count: int | None
    keys: tuple[ComparedKey, ...]
    resume_at: bytes | None
    kubernetes: tuple[KubernetesKeys, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class ValueDiff:
    """What restoring one key would change: a diff from the cluster to the snapshot.

    A key that exists on one side only has all its lines added or removed.
    """

    revision: int
    cluster_id: str
    key: ComparedKey
    format: str
    lines: tuple[str, ...] = field(repr=False)
    is_truncated: bool
    kubernetes: tuple[KubernetesKeys, ...] = ()


def estimate_size(key: bytes, value: bytes) -> int:
    """Return about how much etcd's database grows by a put."""
    return int((len(key) + len(value) + _BYTES_PER_KEY) / _PAGE_FILL)
