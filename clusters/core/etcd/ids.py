"""Prediction of the member and cluster IDs that etcd will generate.

Source: server/etcdserver/api/membership/{member,cluster}.go of etcd 3.4-3.7.
"""

import hashlib
from collections.abc import Iterable


def member_id(peer_urls: Iterable[str], token: str) -> int:
    """Return a member ID: the first 8 bytes of SHA1(sorted peer URLs + token)."""
    digest = hashlib.sha1(  # noqa: S324 (etcd's rule, not a signature)
        ("".join(sorted(peer_urls)) + token).encode()
    ).digest()
    return int.from_bytes(digest[:8], "big")


def cluster_id(member_ids: Iterable[int]) -> int:
    """Return a cluster ID: the first 8 bytes of SHA1(sorted member IDs).

    Each member ID is encoded as 8 big-endian bytes.
    """
    joined = b"".join(i.to_bytes(8, "big") for i in sorted(member_ids))
    digest = hashlib.sha1(joined).digest()  # noqa: S324 (etcd's rule)
    return int.from_bytes(digest[:8], "big")


def as_hex(identity: int) -> str:
    """Format an ID as etcdctl does: hexadecimal without leading zeros."""
    return format(identity, "x")


def as_hex_or_empty(identity: int) -> str:
    """Format an ID, or return "" for 0, which means its token does not exist yet."""
    return as_hex(identity) if identity else ""
