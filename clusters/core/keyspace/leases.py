"""The text form of lease IDs, and the refusal to list leases."""

import re

from clusters.core.errors import BackendError
from clusters.core.text import say

LEASE_ID = re.compile(r"[0-9a-f]{16}")


def lease_to_text(lease_id: int) -> str:
    """Return the ID in hexadecimal, as etcdctl takes it, or "" for no lease."""
    return f"{lease_id % 2**64:016x}" if lease_id else ""


def normalize_lease(text: str) -> str:
    """Rewrite a whole ID that has 0x or can only be decimal; keep any other text."""
    if re.fullmatch(r"0[xX][0-9a-fA-F]{1,16}", text):
        return text[2:].lower().zfill(16)
    if (
        re.fullmatch(r"[0-9]{17,20}|-[0-9]{1,19}", text)
        and -(2**63) <= int(text) < 2**64
    ):
        return lease_to_text(int(text)) or text
    return text


def revoke_arguments(lease: str) -> str:
    """Return etcdctl's arguments. It reads an ID as a signed number."""
    signed = int.from_bytes(bytes.fromhex(lease), signed=True)
    return f"lease revoke -- {signed:x}" if signed < 0 else f"lease revoke {lease}"


def leases_denied_error() -> BackendError:
    return BackendError(
        say(
            "Listing leases needs permission to read all keys, which the panel's etcd "
            "user lacks."
        ),
        code="key_permission_denied",
        advice=say(
            "Set the credentials of a user who has it, or grant it to one of this "
            "user's roles: {command}",
            command='etcdctl role grant-permission ROLE read "" --prefix',
        ),
    )
