"""Response serializers for what a worker found at an external cluster's endpoints."""

from drf_spectacular.utils import extend_schema_field
from rest_framework.serializers import (
    BooleanField,
    CharField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.core.external.examination import Permissions
from clusters.core.external.members import ExternalMember
from clusters.core.text import Text
from clusters.queries.texts import translate


@extend_schema_field(str)
class _MessageField(CharField):
    """A message in the request's language."""

    def to_representation(self, value: str | Text) -> str:
        return translate(value) if isinstance(value, Text) else value


class ConnectWarningAnswer(Answer):
    """A warning that must be accepted."""

    code = CharField(help_text="Add it to `accept` to continue.")
    message = _MessageField(source="text")


class ConnectNoteAnswer(Answer):
    """A finding that does not prevent the connection."""

    code = CharField()
    message = _MessageField(source="text")
    advice = _MessageField()


@derived_from(ExternalMember)
class FoundMemberAnswer(Answer):
    """An entry of etcd's member list."""

    endpoint = described("The endpoint at which it answered, if any.")


@derived_from(Permissions)
class PermissionsAnswer(Answer):
    """What the credentials allow."""


class SnapshotDestinationAnswer(Answer):
    """A backup destination that gets the snapshots."""

    name = CharField()
    address = CharField()
    is_encrypted = BooleanField()


class ConnectionPreviewAnswer(Answer):
    """The normalized settings, and the cluster that they lead to."""

    endpoints = ListField(child=CharField())
    metrics_urls = DictField(child=CharField())
    via = CharField()
    server_name = CharField()
    user = CharField()
    cluster_id = CharField(source="found.cluster_id")
    versions = ListField(
        source="found.versions", child=CharField(), help_text="Oldest first."
    )
    db_size = IntegerField(source="found.db_size", help_text="In bytes.")
    revision = IntegerField(source="found.revision")
    has_tls = BooleanField(source="found.has_tls")
    has_auth = BooleanField(source="found.has_auth")
    members = FoundMemberAnswer(source="found.members", many=True)
    permissions = PermissionsAnswer(source="found.permissions")
    unconfirmed_urls = ListField(
        source="found.unconfirmed_urls",
        child=CharField(),
        help_text="Advertised by members that no endpoint leads to. The panel dials "
        "them only if you add them to `endpoints`.",
    )
    destinations = SnapshotDestinationAnswer(many=True)
    warnings = ConnectWarningAnswer(many=True)
    notes = ConnectNoteAnswer(many=True)
