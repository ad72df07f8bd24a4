"""Response serializers for comparing a snapshot with a cluster."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.core.backups.key_comparison import ComparedKey, KeyCounts


@derived_from(ComparedKey)
class ComparedKeyAnswer(Answer):
    """One key in the snapshot and in the cluster."""

    state = described("missing, changed, added or unchanged.")
    snapshot_size = described("Bytes of the value.")
    live_size = described("Bytes of the value.")
    lease_expired = described(
        "The key is missing or changed, and its lease no longer exists."
    )
    has_live_lease = described("The key has a lease in the cluster.")
    had_lease = described("The key has a lease in the snapshot, and returns with it.")


@derived_from(KeyCounts, exclude=["changed_leased_expired"])
class KeyCountsAnswer(Answer):
    """The number of keys under the prefix in each state."""

    missing = described("Only in the snapshot.")
    changed = described("With another value in the cluster.")
    added = described("Only in the cluster.")
    changed_leased = described(
        "Changed keys that have a lease in the cluster. A restore leaves them alone "
        "unless you accept `leased_targets`."
    )


class ComparedAtAnswer(Answer):
    """The state of the cluster that was compared."""

    revision = IntegerField(help_text="Pass it to the restore.")
    cluster_id = CharField()


class SnapshotComparisonAnswer(ComparedAtAnswer):
    """One page of a comparison."""

    counts = KeyCountsAnswer(allow_null=True, help_text="Only on the first page.")
    results = ComparedKeyAnswer(many=True, source="keys")
    next = CharField(allow_null=True, help_text="The URL of the next page.")


class SnapshotDiffAnswer(ComparedAtAnswer):
    """A unified diff from the cluster's value to the snapshot's."""

    key = ComparedKeyAnswer()
    format = CharField(help_text="text, json, yaml or hex.")
    lines = ListField(child=CharField())
    is_truncated = BooleanField()


class KeyRestorePreviewAnswer(ComparedAtAnswer):
    """What a restore of keys would do."""

    keys_now = IntegerField(help_text="The selected keys that the cluster has.")
    keys_afterwards = IntegerField(help_text="The same after the restore.")
    restored = IntegerField(help_text="The number of keys that it would write.")
    lease_expired = IntegerField(help_text="The number of keys that it would skip.")
    left_alone = IntegerField(
        help_text="Further keys that it would skip, because they have a lease in the "
        "cluster and `leased_targets` is not accepted."
    )
    keys = ComparedKeyAnswer(many=True, help_text="The first of these keys.")
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The warnings that the real request would have to accept.",
    )
