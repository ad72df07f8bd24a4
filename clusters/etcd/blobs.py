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
    offset = 0
    while offset < len(message):
        tag, offset = _read_varint(message, offset)
        wire_type = tag & 7
        if wire_type not in {_VARINT, _BYTES}:
            break
        value, offset = _read_varint(message, offset)
        if wire_type == _VARINT:
            continue
        if tag >> 3 == _BLOB_FIELD and offset + value <= len(message):
            return message[offset : offset + value]
        offset += value
    if offset == len(message):
        return b""
    raise BackendError(say("This is not an etcd snapshot."), code="snapshot_refused")


def _read_varint(message: bytes, offset: int) -> tuple[int, int]:
    """In groups of 7 bits, the smallest first; and where the next thing begins."""
    value = shift = 0
    while offset < len(message):
        group = message[offset]
        value |= (group & 0x7F) << shift
        offset += 1
        if group < 0x80:  # noqa: PLR2004 (the bit that says that more follow)
            return value, offset
        shift += 7
    return value, offset + 1
