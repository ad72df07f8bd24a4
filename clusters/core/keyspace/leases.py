"""The text form of lease IDs."""

import re

LEASE_ID = re.compile(r"[0-9a-f]{16}")


def lease_to_text(lease_id: int) -> str:
    """Return the ID in hexadecimal, as etcdctl takes it, or "" for no lease."""
    return f"{lease_id % 2**64:016x}" if lease_id else ""
