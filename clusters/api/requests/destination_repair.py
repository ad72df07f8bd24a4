"""The request to copy a destination's faulty files again."""

from clusters.api.fields import StrictBooleanField, StrictCharField, StrictSerializer
from clusters.core.backups.destination_fields import DESTINATION_FIELDS


class DestinationRepairBody(StrictSerializer):
    """Empty, unless the key file was replaced or is to be tested."""

    passphrase = StrictCharField(
        default="",
        allow_blank=True,
        max_length=DESTINATION_FIELDS["passphrase"].max_length,
        write_only=True,
        help_text="Used once to find the valid key file, and not stored.",
    )
    new_key_file = StrictBooleanField(
        default=False,
        help_text="Write a new key file if the panel has no intact one. Requires the "
        "Admin role.",
    )
