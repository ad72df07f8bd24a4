"""Query parameters and bodies of the requests for keys."""

import base64
from typing import Any

from django.utils.translation import gettext
from rest_framework import serializers

from clusters.api.fields import (
    StrictBooleanField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
)
from clusters.api.requests.base import (
    flag_parameter,
    optional_flag,
    optional_list,
    optional_text,
)
from clusters.api.requests.members import DryRunQuery
from clusters.core.keyspace import limits
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.core.keyspace.formats import ValueFormat
from clusters.core.keyspace.lease_query import KEY_FILTERS, SORTS
from clusters.core.keyspace.parameters import ListDetails

_MAX_KEY_LENGTH = limits.MAX_KEY_TEXT
_ESCAPES = r"Write any byte as `\xNN`, and a backslash as `\\`."
_FORMATS = [each.value for each in ValueFormat]
_REMOVE_PREFIX = "Write the keys without `prefix`."
_KEEP_EXISTING = "Only add keys; change no value."
_INCLUDE_LEASED = "Also write keys that have a lease. In another cluster they get none."
_SKIPS = "From a dry run: keys that were written after it are skipped."


def _text(help_text: str, default: str = "") -> StrictCharField:
    return StrictCharField(
        default=default,
        allow_blank=True,
        max_length=_MAX_KEY_LENGTH,
        help_text=help_text,
    )


def _revision(help_text: str, **options: int) -> serializers.IntegerField:
    bounds: dict[str, Any] = {"min_value": 0, "max_value": limits.MAX_REVISION}
    bounds |= options
    return serializers.IntegerField(help_text=help_text, **bounds)


class KeyPrefixQuery(StrictSerializer):
    """The keys with a prefix."""

    prefix = _text(f"Default: all keys. {_ESCAPES}")


class KeyTreeQuery(KeyPrefixQuery):
    """The keys and folders under a prefix."""

    separator = _text("What ends the name of a folder. Empty: no folders.", "/")


class KeysQuery(KeyTreeQuery):
    """A page of keys and folders."""

    limit = serializers.IntegerField(
        default=limits.PAGE_SIZE,
        min_value=1,
        max_value=limits.MAX_PAGE_SIZE,
        help_text="Maximum number of results per page.",
    )
    cursor = _text("The position of the page, as in `next`.")
    details = serializers.ChoiceField(
        [each.value for each in ListDetails],
        default=ListDetails.NONE.value,
        help_text="sizes adds `count` and `size`. previews also adds `preview`, which "
        "needs the Operator role and is audited.",
    )


class KeySearchBody(KeyPrefixQuery):
    """What to find. ASCII letters match in either case."""

    name = _text(f"A part of the key. {_ESCAPES}")
    value = _text("A part of the value. Needs the Operator role.")
    cursor = _text("From the previous response, to continue.")
    limit = StrictIntegerField(
        default=limits.PAGE_SIZE,
        min_value=1,
        max_value=limits.MAX_PAGE_SIZE,
        help_text="Respond after this many matches.",
    )
    seconds = StrictIntegerField(
        default=limits.SEARCH_SECONDS,
        min_value=0,
        max_value=limits.SEARCH_SECONDS,
        help_text="Respond after this time.",
    )


class KeyExportQuery(KeyPrefixQuery):
    """The keys to export."""

    format = serializers.ChoiceField(
        [each.value for each in ExportFormat],
        default=ExportFormat.ETCDCTL.value,
        help_text="As `etcdctl get -w json` prints it, or a map from keys to values.",
    )


class KeyImportQuery(DryRunQuery):
    """How to import the file in the body."""

    prefix = _text("Only the file's keys with this prefix.")
    new_prefix = StrictCharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_KEY_LENGTH,
        help_text="Replaces `prefix`. Empty: the keys keep their names.",
    )
    remove_prefix = flag_parameter(_REMOVE_PREFIX)
    keep_existing = flag_parameter(_KEEP_EXISTING)
    include_leased = flag_parameter(_INCLUDE_LEASED)
    literal_keys = flag_parameter("Read no escapes in the keys of a map.")
    nested_json = flag_parameter("Store a JSON map's objects and lists as JSON text.")
    revision = _revision(_SKIPS, default=0)
    accept = _text("Codes of warnings to accept, joined by commas.")


class KeyCopyBody(StrictSerializer):
    """The keys to copy: give either `prefix` or `key`."""

    prefix = StrictCharField(
        required=False, allow_blank=True, max_length=_MAX_KEY_LENGTH, help_text=_ESCAPES
    )
    key = StrictCharField(
        required=False, max_length=_MAX_KEY_LENGTH, help_text="Only this key."
    )
    new_prefix = StrictCharField(
        required=False,
        allow_blank=True,
        max_length=_MAX_KEY_LENGTH,
        help_text="Replaces `prefix` or `key`. Empty: the keys keep their names.",
    )
    remove_prefix = optional_flag(_REMOVE_PREFIX)
    cluster = optional_text(
        "The cluster to write to. Default: this one.", max_length=40
    )
    rename = optional_flag("Then delete the old keys that are copied and unchanged.")
    keep_existing = optional_flag(_KEEP_EXISTING)
    include_leased = optional_flag(_INCLUDE_LEASED)
    revision = StrictIntegerField(
        default=0, min_value=0, max_value=limits.MAX_REVISION, help_text=_SKIPS
    )
    accept = optional_list(
        "Codes of warnings to accept. Without `leased_targets`, existing keys that "
        "have a lease are left alone."
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if ("prefix" in attrs) == ("key" in attrs):
            message = gettext("Give either a key or a prefix.")
            raise serializers.ValidationError({"prefix": [message]})
        return attrs


class DeletePrefixQuery(StrictSerializer):
    """The keys to delete, as they were counted."""

    prefix = StrictCharField(
        allow_blank=True, max_length=_MAX_KEY_LENGTH, help_text=_ESCAPES
    )
    count = serializers.IntegerField(min_value=0, help_text="From `keys/count/`.")
    revision = _revision("From `keys/count/`.", min_value=1)
    confirm = _text("For the empty prefix: the name of the cluster.")
    accept = _text(
        "`prefix_changed` deletes whatever keys the prefix has. A repeated request "
        "then deletes the newer keys too."
    )


class KeyQuery(StrictSerializer):
    """One key."""

    key = StrictCharField(max_length=_MAX_KEY_LENGTH, help_text=_ESCAPES)


class KeyRevisionQuery(KeyQuery):
    """One key at a revision."""

    revision = _revision("Default: the current revision.", default=0)


class KeyValueQuery(KeyRevisionQuery):
    """A value, and how to show it."""

    view = serializers.ChoiceField(
        _FORMATS, required=False, help_text="Adds `formatted`, the value for display."
    )


class KeyDiffQuery(KeyQuery):
    """Two revisions of a key."""

    old = _revision("The earlier revision.", min_value=1)
    new = _revision("The later revision. Default: the current one.", default=0)
    view = serializers.ChoiceField(
        _FORMATS, required=False, help_text="Default: the most suitable format."
    )


class DeleteKeyQuery(KeyQuery):
    """The key to delete, as it was read."""

    mod_revision = _revision("The key's `mod_revision`.", min_value=1)


class KeyLeasesQuery(StrictSerializer):
    """A page of leases."""

    cursor = _text("As in `next`. In the order of IDs, the ID of the first lease.")
    id = _text("A part of the hexadecimal ID, or a whole ID in decimal.")
    key_prefix = _text(f"Only leases that have a key with this prefix. {_ESCAPES}")
    keys = serializers.ChoiceField(
        KEY_FILTERS, default="any", help_text="Only leases with or without keys."
    )
    min_ttl = serializers.IntegerField(
        default=0, help_text="The lowest `granted_ttl`, in seconds."
    )
    max_ttl = serializers.IntegerField(
        default=0, help_text="The highest `granted_ttl`, in seconds. 0: no limit."
    )
    sort = serializers.ChoiceField(
        SORTS, default="id", help_text="A field, after a minus for descending order."
    )


class KeyWatchQuery(KeyPrefixQuery):
    """The changes to follow."""

    revision = _revision("Only changes after this revision. Default: now.", default=0)
    values = flag_parameter("Include the start of each value.")


class KeyValueBody(StrictSerializer):
    """A new value. Give either `value` or `value_base64`."""

    value = StrictCharField(
        required=False,
        allow_blank=True,
        max_length=None,
        help_text="A text value.",
    )
    value_base64 = StrictCharField(
        required=False, allow_blank=True, max_length=None, help_text="Any value."
    )
    mod_revision = StrictIntegerField(
        min_value=0,
        max_value=limits.MAX_REVISION,
        help_text="The key's `mod_revision` when you read it, or 0 to create the key.",
    )
    ttl = StrictIntegerField(
        default=0,
        min_value=0,
        max_value=limits.MAX_TTL_SECONDS,
        help_text="The seconds after which a new key expires. 0: never.",
    )
    accept = optional_list("Codes of warnings to accept: `invalid_syntax`.")

    def validate_value_base64(self, text: str) -> bytes:
        try:
            return base64.b64decode(text, validate=True)
        except ValueError as error:
            message = gettext("This is not base64.")
            raise serializers.ValidationError(message) from error

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if ("value" in attrs) == ("value_base64" in attrs):
            message = gettext("Give either value or value_base64.")
            raise serializers.ValidationError({"value": [message]})
        value = attrs["value"].encode() if "value" in attrs else attrs["value_base64"]
        return {
            "value": value,
            "mod_revision": attrs["mod_revision"],
            "ttl": attrs["ttl"],
            "accept": attrs.get("accept", ()),
        }


class KeyWritesBody(StrictSerializer):
    """The new permission."""

    allowed = StrictBooleanField(help_text="Whether the panel may write keys.")
