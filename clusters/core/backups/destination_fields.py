"""Input fields of a backup destination, shared by all interfaces."""

from clusters.core.provisioning.fields import FieldKind, RequestField
from clusters.core.text import say

_ROWS = (
    RequestField(
        name="address",
        label=say("Address"),
        help=say("A folder, s3://BUCKET/FOLDER, or a bucket's URL or ARN."),
        max_length=1000,
        metavar="ADDRESS",
    ),
    RequestField(
        name="endpoint",
        label=say("S3 server"),
        help=say("URL of an S3-compatible server. Default: AWS."),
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
        name="access_key",
        label=say("Access key ID"),
        help=say("The key needs list, read, write and delete permissions."),
        max_length=200,
        metavar="ID",
    ),
    RequestField(
        name="secret_key",
        label=say("Secret access key"),
        help=say("Stored encrypted, never shown again."),
        max_length=500,
    ),
    RequestField(
        name="passphrase",
        label=say("Passphrase"),
        help=say(
            "Encrypts the copies. Required to decrypt them on another panel. Cannot be "
            "changed. Default: not encrypted."
        ),
        max_length=500,
    ),
)
DESTINATION_FIELDS = {row.name: row for row in _ROWS}
# The command line reads these from files, and they are never displayed.
SECRET_FIELDS = ("secret_key", "passphrase")
