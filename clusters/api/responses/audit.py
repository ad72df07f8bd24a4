"""Response serializers for the audit log."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    UUIDField,
)

from clusters.api.responses.base import Answer


class AuditEntryAnswer(Answer):
    """One recorded request."""

    id = IntegerField()
    time = DateTimeField()
    user = CharField(
        help_text="`os:NAME` for a local command; empty if nobody was logged in."
    )
    token = CharField(help_text="The name of the API token, or empty.")
    address = CharField(help_text="Only admins see the addresses of other users.")
    interface = CharField(help_text="`web`, `admin`, `rest` or `command`.")
    action = CharField(help_text="Such as `snapshot.download`.")
    cluster = CharField(help_text="The cluster's name, or empty.")
    cluster_id = UUIDField(allow_null=True)
    cluster_deleted = BooleanField()
    target = CharField(help_text="The member, snapshot, key, user or other object.")
    outcome = CharField(help_text="`succeeded`, `denied`, `rejected` or `failed`.")
    code = CharField(help_text="The error code, or empty.")
    operation = UUIDField(
        allow_null=True, help_text="The operation that it started or controlled."
    )
    old = DictField(help_text="The changed settings, as they were.")
    new = DictField(help_text="The new settings, or the details of the request.")
