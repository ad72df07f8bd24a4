"""Response serializers for keys, values, leases and their changes."""

import base64

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.core.backups.import_plan import PlannedKey
from clusters.core.backups.key_import import ImportPreview, KeySample
from clusters.core.keyspace.formats import as_text, preview
from clusters.core.keyspace.kubernetes import KubernetesObject
from clusters.core.keyspace.results import (
    KeyDiff,
    KeyEntry,
    KeyEvent,
    KeyMatch,
    KeyPage,
    Lease,
    PrefixCount,
    SearchPage,
    SpaceRow,
    SpaceUsage,
    WatchBatch,
    WriteResult,
)
from clusters.queries.key_access import KeyWritesView

_LEASE = "The ID of the key's lease, or empty."
_OLD_KEY = "The name in the file, or at the source of a copy."
_NEXT = "URL of the next page."
_PREVIEW = "The first 1,024 bytes of the value, with binary data escaped."


class _Base64Field(CharField):
    def to_representation(self, value: bytes) -> str:  # type: ignore[override]
        return base64.b64encode(value).decode()


class _TextField(CharField):
    def to_representation(self, value: bytes) -> str | None:  # type: ignore[override]
        return as_text(value)


class _PreviewField(CharField):
    def to_representation(self, value: bytes) -> str:  # type: ignore[override]
        return preview(value)


@derived_from(KeyEntry)
class KeyEntryAnswer(Answer):
    """A key, or a folder, which has no revisions."""

    key = described("The key, or the prefix of the folder.")
    name = described("The part after the prefix's last separator.")
    lease = described(_LEASE)
    count = described("With `details`: the keys in the folder.")
    size = described("With `details`: bytes of the value.")
    preview = described("With `details=previews`: the start of the value.")


@derived_from(KeyPage, exclude=["cursor"])
class KeyPageAnswer(Answer):
    """One page of the keys and folders under a prefix."""

    revision = described("The revision that the page shows.")
    total = described("All keys with the prefix, including in folders.")
    results = KeyEntryAnswer(many=True, source="entries")
    next = CharField(allow_null=True, help_text=_NEXT)


@derived_from(KeyMatch)
class KeyMatchAnswer(Answer):
    """A key that matches."""

    size = described("Bytes of the value, unless they could not be read in time.")
    preview = described("In a search of values: the text around the match.")


@derived_from(SearchPage)
class KeySearchAnswer(Answer):
    """The next matches of a search."""

    total = described("All keys with the prefix.")
    searched = described("The keys searched so far, including by earlier requests.")
    results = KeyMatchAnswer(many=True)
    cursor = described("Pass it to continue. Empty once all keys are searched.")


@derived_from(PlannedKey)
class PlannedKeyAnswer(Answer):
    """What an import would do with one key."""

    old_key = described(_OLD_KEY)
    action = described(
        "add, change, or equal: only the old key is deleted. Or why nothing happens: "
        "keep (`keep_existing`), skip (its own lease), leave (a lease in the cluster) "
        "or newer (its source was written after `revision`)."
    )
    state = described("missing, changed or unchanged.")
    snapshot_size = described("Bytes of the new value.")
    live_size = described("Bytes of the value in the cluster.")
    lease_expired = described("The key has a lease that it cannot keep.")
    has_live_lease = described("The key has a lease in the cluster, and keeps it.")


@derived_from(KeySample)
class KeySampleAnswer(Answer):
    """A key as an import would write it."""

    old_key = described(_OLD_KEY)
    value = described("The start of the value, with binary data escaped as in keys.")
    size = described("Bytes of the value.")


@derived_from(ImportPreview, exclude=["problems"])
class KeyImportPreviewAnswer(Answer):
    """What an import or a copy would do."""

    prefix = described("What the written keys have in common.")
    kept = described("Keys with another value, which `keep_existing` leaves.")
    leased = described("Keys that are skipped because they have a lease.")
    leased_targets = described(
        "Existing keys that have a lease, and keep it. A copy or a rename leaves them "
        "alone unless you accept `leased_targets`."
    )
    others = described(
        "Keys with the prefix that only the cluster has. They stay. Null if the "
        "panel's etcd user may not count them."
    )
    keys = PlannedKeyAnswer(
        many=True,
        help_text="The first 50 that change, and the first 50 that are skipped.",
    )
    unlisted = described("Further keys that change, or are left alone for a lease.")
    format = described("As detected: etcdctl, json, yaml, workbench, v2, dbx or copy.")
    samples = KeySampleAnswer(many=True, help_text="Up to 5 keys that are written.")
    deleted = described("Old keys that a rename deletes.")
    remaining = described("Old keys that a rename leaves.")
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True), help_text="What would refuse the real request."
    )


@derived_from(PrefixCount)
class PrefixCountAnswer(Answer):
    """The keys with a prefix."""

    keys = described("The first 100.")


class _KeyVersion(Answer):
    revision = IntegerField(help_text="A revision at which this version can be read.")
    create_revision = IntegerField()
    mod_revision = IntegerField()
    version = IntegerField()
    lease = CharField(help_text=_LEASE)
    size = IntegerField(help_text="Bytes of the value.")


class KeyVersionAnswer(_KeyVersion):
    """One version of a key."""

    preview = _PreviewField(source="value", help_text=_PREVIEW)
    written_after = DateTimeField(
        allow_null=True, help_text="The last health check before the write, if known."
    )
    written_before = DateTimeField(
        allow_null=True, help_text="The first health check after the write, if known."
    )


@derived_from(KubernetesObject)
class KubernetesObjectAnswer(Answer):
    """The Kubernetes object in a value."""


class FormattedValueAnswer(Answer):
    """A value for display."""

    format = CharField(help_text="`view` if it applies, or else the most suitable one.")
    text = CharField()
    is_truncated = BooleanField()


class KeyValueAnswer(_KeyVersion):
    """A key with its value."""

    key = CharField()
    value = _TextField(allow_null=True, help_text="Null unless the value is text.")
    value_base64 = _Base64Field(source="value")
    lease_ttl = IntegerField(allow_null=True, help_text="Seconds left of the lease.")
    formats = ListField(
        child=CharField(), help_text="The values of `view` that apply, the best first."
    )
    formatted = FormattedValueAnswer(allow_null=True, help_text="Null without `view`.")
    kubernetes = KubernetesObjectAnswer(allow_null=True)
    is_encrypted = BooleanField(help_text="Whether Kubernetes encrypted the value.")


class KeyHistoryAnswer(Answer):
    """The versions of a key since its creation."""

    key = CharField()
    results = KeyVersionAnswer(many=True, source="versions", help_text="Newest first.")
    is_compacted = BooleanField(help_text="Whether earlier versions were compacted.")
    next = CharField(allow_null=True, help_text=_NEXT)


@derived_from(KeyDiff)
class KeyDiffAnswer(Answer):
    """The difference between two versions of a key."""

    lines = described("A unified diff, without a header.")
    is_truncated = described("Whether only a part was compared.")


@derived_from(Lease)
class KeyLeaseAnswer(Answer):
    """A lease."""

    id = described("In hexadecimal.")
    ttl = described("Seconds left.")
    keys = described("The first 20, of those with `key_prefix`.")


class KeyLeasePageAnswer(Answer):
    """One page of a cluster's leases."""

    total = IntegerField()
    matched = IntegerField(help_text="The leases that pass the filters, on all pages.")
    unread = IntegerField(
        help_text="The leases that were left out: sorting, and filters other than "
        "`id`, read at most 10,000 for up to 15 seconds."
    )
    results = KeyLeaseAnswer(many=True, source="leases")
    next = CharField(allow_null=True, help_text=_NEXT)


@derived_from(SpaceRow)
class KeySpaceRowAnswer(Answer):
    """The space of a folder or a key."""

    size = described("Bytes of the current keys and values.")


@derived_from(SpaceUsage)
class KeySpaceAnswer(Answer):
    """The space of the keys with a prefix."""

    size = described("Bytes of the current keys and values.")
    rows = KeySpaceRowAnswer(many=True, help_text="Largest first.")
    other_count = described("The number of keys outside the listed rows.")


@derived_from(KeyEvent)
class KeyEventAnswer(Answer):
    """A change of a key."""

    type = described("put or delete.")
    lease = described(_LEASE)
    size = described("Bytes of the new value.")
    preview = _PreviewField(source="value", allow_null=True, help_text=_PREVIEW)


@derived_from(WatchBatch)
class KeyEventsAnswer(Answer):
    """The changes up to a revision."""

    revision = described("Pass it as `revision` to get the next changes.")
    events = KeyEventAnswer(many=True, help_text="Oldest first.")
    omitted = described("The number of events of `revision` that were left out.")
    has_gap = described(
        "Changes are missing here: the cluster was compacted or restored, or they were "
        "too large."
    )
    is_too_large = described(
        "The changes in the gap were skipped because they exceed 64 MiB."
    )


@derived_from(WriteResult)
class KeyWriteAnswer(Answer):
    """The result of a write."""

    revision = described("After a put, the key's new `mod_revision`.")
    count = described("The number of keys written or deleted.")


@derived_from(KeyWritesView)
class KeyWritesAnswer(Answer):
    """The permission to write a cluster's keys."""

    allowed = described("Always true for a managed cluster.")
