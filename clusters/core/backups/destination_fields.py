"""Input fields of a backup destination, shared by all interfaces."""

from clusters.core.provisioning.fields import FieldKind, RequestField
from clusters.core.text import say

_ROWS = (
    RequestField(
        name="address",
        label=say("Address"),
        help=say("A folder, or the URI, URL or ARN of a bucket or Azure container."),
        max_length=2000,
        metavar="ADDRESS",
    ),
    RequestField(
        name="endpoint",
        label=say("Server"),
        help=say("URL of the S3 or Blob service. Default: AWS or Azure."),
        max_length=1000,
        metavar="URL",
    ),
    RequestField(
        name="region",
        label=say("Region"),
        help=say("Region of the bucket. Default: us-east-1."),
        max_length=60,
        metavar="REGION",
    ),
    RequestField(
        name="virtual_host",
        label=say("Bucket in the host name"),
        help=say("Use https://BUCKET.SERVER/ instead of https://SERVER/BUCKET/."),
        kind=FieldKind.FLAG,
    ),
    RequestField(
        name="ca",
        label=say("CA certificate"),
        help=say("PEM, if the server's certificate is from your own CA."),
        max_length=60_000,
    ),
    RequestField(
        name="account",
        label=say("Storage account"),
        help=say("Azure storage account, unless the address names it."),
        max_length=100,
        metavar="NAME",
        argument="--storage-account",
    ),
    RequestField(
        name="machine_identity",
        label=say("Use the machine's identity"),
        help=say(
            "Use the AWS role or Azure managed identity of the panel's machine instead "
            "of a key. Requires the Admin role."
        ),
        kind=FieldKind.FLAG,
    ),
    RequestField(
        name="access_key",
        label=say("Access key ID"),
        help=say("The key needs list, read, write and delete permissions."),
        max_length=200,
        metavar="ID",
    ),
    RequestField(
        name="secret_key",
        label=say("Secret key"),
        help=say(
            "S3: the secret access key. Azure: an account key, SAS token or connection "
            "string. Stored encrypted, never shown again."
        ),
        max_length=2000,
    ),
    RequestField(
        name="passphrase",
        label=say("Passphrase"),
        help=say(
            "Encrypts the copies. Required to decrypt them on another panel. Cannot be "
            "changed. Required unless encryption is declined."
        ),
        max_length=500,
    ),
)
DESTINATION_FIELDS = {row.name: row for row in _ROWS}
# These can be changed later.
CREDENTIAL_FIELDS = {
    name: DESTINATION_FIELDS[name]
    for name in ("machine_identity", "access_key", "secret_key")
}
# The command line reads these from files, and they are never displayed.
SECRET_FIELDS = ("secret_key", "passphrase")
