"""The requests to compare a snapshot with a cluster and to restore single keys."""

from typing import Any

from django.utils.translation import gettext
from rest_framework import serializers

from clusters.api.fields import (
    BoundedListField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
    StringListField,
)
from clusters.api.requests.base import PageQuery, optional_flag, optional_text
from clusters.core.backups.key_comparison import DIFFERENCES, MAX_CHOSEN_KEYS
from clusters.core.backups.key_restore import KeySelection
from clusters.core.keyspace.limits import MAX_KEY_BYTES, MAX_REVISION

# An escaped byte takes four characters.
_MAX_KEY_LENGTH = 4 * MAX_KEY_BYTES


class RevisionQuery(StrictSerializer):
    """The cluster's revision to compare with."""

    revision = serializers.IntegerField(
        default=0,
        min_value=0,
        max_value=MAX_REVISION,
        help_text="The cluster's revision to compare with. Default: the current one.",
    )


class SnapshotComparisonQuery(PageQuery, RevisionQuery):
    """The keys to compare and to list."""

    prefix = optional_text(
        "Compare only the keys with this prefix.", max_length=_MAX_KEY_LENGTH
    )
    state = StrictCharField(
        default=",".join(DIFFERENCES),
        help_text="The states to list, joined by commas: missing, changed, added or "
        "unchanged.",
    )
    after = optional_text("List the keys after this one.", max_length=_MAX_KEY_LENGTH)


class SnapshotDiffQuery(RevisionQuery):
    """The key whose values are compared."""

    key = StrictCharField(max_length=_MAX_KEY_LENGTH, help_text="The key.")


class KeySelectionBody(StrictSerializer):
    """The fields that select the keys to restore."""

    prefix = StrictCharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_KEY_LENGTH,
        help_text="Restore the missing keys with this prefix. Empty: all missing keys.",
    )
    changed = optional_flag("With `prefix`: also overwrite the changed keys.")
    keys = BoundedListField(
        child=StrictCharField(max_length=_MAX_KEY_LENGTH),
        required=False,
        min_length=1,
        max_length=MAX_CHOSEN_KEYS,
        help_text="Restore these keys, whether they are missing or changed.",
    )
    without_lease = optional_flag(
        "Restore keys whose lease has expired as permanent keys, instead of skipping "
        "them."
    )

    def to_selection(self) -> KeySelection:
        values = self.validated_data
        return KeySelection(
            prefix=values.get("prefix", ""),
            keys=tuple(values.get("keys", ())),
            changed=values["changed"],
            without_lease=values["without_lease"],
        )


class RestoreKeysBody(KeySelectionBody):
    """The keys to restore: give either `prefix` or `keys`."""

    revision = StrictIntegerField(
        default=0,
        min_value=0,
        max_value=MAX_REVISION,
        help_text="From the comparison or the dry run; required except for a dry run. "
        "Keys that were written after it are skipped.",
    )
    cluster_id = optional_text(
        "From the comparison. The restore fails if the ID has changed.", max_length=16
    )
    accept = StringListField(default=list, help_text="Codes of warnings to accept.")

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if ("prefix" in attrs) == ("keys" in attrs):
            message = gettext("Choose either single keys or a prefix.")
            raise serializers.ValidationError({"keys": message})
        return attrs
