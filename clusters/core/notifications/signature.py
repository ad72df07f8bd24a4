"""The headers that sign a webhook, as in the Standard Webhooks specification."""

import base64
import hmac

SECRET_BYTES = 32
_PREFIX = "whsec_"


def format_secret(key: bytes) -> str:
    return _PREFIX + base64.b64encode(key).decode()


def signed_headers(
    secret: str, delivery_id: str, timestamp: int, body: str
) -> dict[str, str]:
    key = base64.b64decode(secret.removeprefix(_PREFIX))
    digest = hmac.digest(key, f"{delivery_id}.{timestamp}.{body}".encode(), "sha256")
    return {
        "webhook-id": delivery_id,
        "webhook-timestamp": str(timestamp),
        "webhook-signature": f"v1,{base64.b64encode(digest).decode()}",
    }
