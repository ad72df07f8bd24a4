"""The results of reading and changing keys.

Keys and prefixes are in the text form of `encoding`, and lease IDs are hexadecimal.
Values are left out of `repr`, so that no log or error page shows them.
"""

from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyEntry:
    """A key or a folder in a listing.

    A folder's `key` is its prefix, and it has no revisions. `name` is the part of `key`
    after the last separator of the listed prefix. A folder's `count`, and a key's
    `size` and `preview`, are None unless they were requested and read in time.
    """

    key: str
    name: str
    is_folder: bool = False
    create_revision: int = 0
    mod_revision: int = 0
    version: int = 0
    lease: str = ""
    count: int | None = None
    size: int | None = None
    preview: str | None = field(default=None, repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyPage:
    """One page of a listing; `cursor` leads to the next, and is empty on the last.

    `total` counts all keys with the prefix, including those in folders.
    """

    prefix: str
    revision: int
    total: int
    entries: tuple[KeyEntry, ...]
    cursor: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyMatch:
    """A key that a search found. Only a search of values has a `preview`."""

    key: str
    mod_revision: int
    size: int | None = None
    preview: str | None = field(default=None, repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class SearchPage:
    """The next matches, after `searched` of `total` keys; `cursor` continues."""

    revision: int
    total: int
    searched: int
    results: tuple[KeyMatch, ...]
    cursor: str


@dataclass(frozen=True, kw_only=True, slots=True)
class ExportPart:
    """The next text of an export of `total` keys; `cursor` is empty at the end."""

    revision: int
    total: int
    text: str = field(repr=False)
    cursor: str


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyValue:
    """A key as it was at `revision`.

    Use `revision` to read it again: `mod_revision` may be compacted already. `size` is
    that of the whole value, of which a history holds only the start. `lease_ttl` is the
    seconds left, if the lease was looked up and still exists. In a history,
    `written_after` and `written_before` are ISO times of the checks around the write.
    """

    key: str
    value: bytes = field(repr=False)
    size: int
    revision: int
    create_revision: int
    mod_revision: int
    version: int
    lease: str = ""
    lease_ttl: int | None = None
    written_after: str | None = None
    written_before: str | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyHistory:
    """Versions of a key since its creation, newest first.

    `next_revision` continues the list, or is 0. `is_compacted` means that earlier
    versions existed, but etcd no longer has them.
    """

    key: str
    versions: tuple[KeyValue, ...]
    next_revision: int = 0
    is_compacted: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyDiff:
    """The lines of a unified diff. Each starts with "@", "+", "-" or a space.

    The revisions are those at which the two versions were written.
    """

    key: str
    old_revision: int
    new_revision: int
    format: str
    lines: tuple[str, ...] = field(repr=False)
    is_truncated: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class Lease:
    """A lease, with the seconds left and the first of its keys."""

    id: str
    ttl: int
    granted_ttl: int
    key_count: int
    keys: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class LeasePage:
    """Some leases; `cursor` leads to the next page, and is empty on the last.

    Of the cluster's `total`, `matched` pass the filters, and `unread` were left out
    because the scan reached its limit.
    """

    total: int
    leases: tuple[Lease, ...]
    matched: int = 0
    unread: int = 0
    cursor: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class SpaceRow:
    """The bytes of the current keys and values of one folder or key."""

    key: str
    name: str
    is_folder: bool
    count: int
    size: int
    is_estimate: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class SpaceUsage:
    """The largest folders and keys under a prefix, largest first.

    `count` and `size` are the totals; `other_count` and `other_size` are their part
    that has no row.
    """

    prefix: str
    revision: int
    count: int
    size: int
    is_estimate: bool
    rows: tuple[SpaceRow, ...]
    other_count: int = 0
    other_size: int = 0


@dataclass(frozen=True, kw_only=True, slots=True)
class PrefixCount:
    """The number of keys with a prefix at `revision`, and the first of them."""

    prefix: str
    count: int
    revision: int
    keys: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class PastDelete:
    """The revisions just `before` a delete and at its end, and a sample of its keys."""

    before: int
    last: int
    keys: int
    sample: tuple[str, ...] = field(default=(), compare=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class PastDeletes:
    """The deletes under a prefix that etcd's history has, newest first.

    The ends of leases are apart. Unless `is_complete`, the search may have missed the
    last delete. If it `has_more`, it may have missed earlier ones.
    """

    deletes: tuple[PastDelete, ...]
    lease_ends: tuple[PastDelete, ...] = ()
    is_complete: bool = True
    has_more: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class WriteResult:
    """The revision after a write, and the number of keys written or deleted."""

    revision: int
    count: int


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyEvent:
    """A "put" or a "delete". `value` is the start of the value, if it was requested."""

    type: str
    key: str
    revision: int
    version: int = 0
    lease: str = ""
    size: int | None = None
    value: bytes | None = field(default=None, repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class WatchBatch:
    """The changes up to `revision`, oldest first.

    `omitted` counts further events of the last revision. `has_gap` means that changes
    before these are missing, because of a compaction or a restore or, with
    `is_too_large`, because etcd's response exceeded the channel's limit.
    """

    revision: int
    events: tuple[KeyEvent, ...] = ()
    omitted: int = 0
    has_gap: bool = False
    is_too_large: bool = False
