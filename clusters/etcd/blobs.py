"""The data in the messages of a snapshot, read without a stub.

etcd sends 32 KiB a message, so of 300 MB there are 9,000. To make objects of them costs
a fifth of the processor time of the copy.
"""

from clusters.core.errors import BackendError
from clusters.core.text import say

SNAPSHOT_METHOD = "/etcdserverpb.Maintenance/Snapshot"
# Its field number in SnapshotResponse, and how fields lie on the wire.
_BLOB_FIELD = 3
_VARINT, _BYTES = 0, 2


def extract_blob(message: bytes) -> bytes:
    """Empty if there is none: the message may only tell how much is left."""
    at = 0
    while at < len(message):
        tag, at = _read_varint(message, at)
        kind = tag & 7
        if kind not in {_VARINT, _BYTES}:
            break
        value, at = _read_varint(message, at)
        if kind == _VARINT:
            continue
        if tag >> 3 == _BLOB_FIELD and at + value <= len(message):
            return message[at : at + value]
        at += value
    if at == len(message):
        return b""
    raise BackendError(say("This is not an etcd snapshot."), code="snapshot_refused")


def _read_varint(message: bytes, at: int) -> tuple[int, int]:
    """In groups of 7 bits, the smallest first; and where the next thing begins."""
    found = shift = 0
    while at < len(message):
        group = message[at]
        found |= (group & 0x7F) << shift
        at += 1
        if group < 0x80:  # noqa: PLR2004 (the bit that says that more follow)
            return found, at
        shift += 7
    return found, at + 1
