"""Request serializers for backup destinations."""

from typing import Any

from clusters.api.fields import (
    StrictBooleanField,
    StrictCharField,
    StrictSerializer,
    body_fields,
)
from clusters.api.requests.base import optional_flag, text_parameter
from clusters.core.backups.destination_fields import (
    CREDENTIAL_FIELDS,
    DESTINATION_FIELDS,
    SECRET_FIELDS,
)
from clusters.core.backups.destinations import (
    ENCRYPTS_BY_DEFAULT,
    DestinationRequest,
    build_destination_request,
)


class PlaceBody(StrictSerializer):
    """A folder on the panel's machine, an S3 bucket or an Azure container."""

    def get_fields(self) -> dict[str, Any]:
        secret = {name: DESTINATION_FIELDS[name] for name in SECRET_FIELDS}
        return {
            "name": StrictCharField(help_text="Lowercase letters, digits and hyphens."),
            **body_fields(DESTINATION_FIELDS),
            **body_fields(secret, write_only=True),
            "encryption": StrictBooleanField(
                default=ENCRYPTS_BY_DEFAULT,
                help_text="False stores the copies unencrypted, without a passphrase. "
                "It is also needed for a destination that has unencrypted copies.",
            ),
            "weekly_drill": optional_flag(
                "Drill each cluster weekly. The response has the download size."
            ),
        }

    def as_request(self) -> DestinationRequest:
        return build_destination_request(self.validated_data)


class KeyBody(StrictSerializer):
    """New credentials for a bucket or container: a key, or the machine's identity."""

    def get_fields(self) -> dict[str, Any]:
        secret = {"secret_key": CREDENTIAL_FIELDS["secret_key"]}
        return body_fields(CREDENTIAL_FIELDS) | body_fields(secret, write_only=True)


class KeyApprovalBody(StrictSerializer):
    """The approval of a destination for CA keys."""

    approved = StrictBooleanField(
        help_text="False withdraws the approval and deletes the keys there."
    )


class ArchiveApprovalBody(StrictSerializer):
    """The approval of a destination for panel archives."""

    approved = StrictBooleanField(
        help_text="False withdraws the approval and deletes the archives there."
    )


class SnapshotDeleteQuery(StrictSerializer):
    """Accepted warnings about the snapshot's copies."""

    accept = text_parameter(
        "Codes of warnings to accept, separated by commas: `base_snapshot`, or "
        "`foreign_copy` to delete a copy that another panel made.",
        max_length=300,
    )


class PlaceDeleteQuery(StrictSerializer):
    """Confirmation for removing a backup destination."""

    confirm = text_parameter(
        "The destination's name again, as confirmation. Required.", max_length=100
    )
    accept = text_parameter(
        "Codes separated by commas. `only_copies` accepts that warning. `only_key` "
        "deletes its key even if that may be the only one, and the keys that were kept "
        "for its address.",
        max_length=300,
    )
