"""Fast extraction of the data from etcd's snapshot stream messages.

etcd sends 32 KiB per message, so 300 MB takes 9,000 messages. Building protobuf objects
for them would cost a fifth of the copy's CPU time.
"""

from clusters.core.errors import BackendError
from clusters.core.text import say

SNAPSHOT_METHOD = "/etcdserverpb.Maintenance/Snapshot"
# The blob's field number in SnapshotResponse, and the protobuf wire types.
_BLOB_FIELD = 3
_VARINT, _BYTES = 0, 2


def extract_blob(message: bytes) -> bytes:
    """Return the message's data, or b"" if it only reports the remaining size."""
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
    """Return a protobuf varint and the offset after it."""
    value = shift = 0
    while offset < len(message):
        group = message[offset]
        value |= (group & 0x7F) << shift
        offset += 1
        if group < 0x80:  # noqa: PLR2004 (the bit that says that more follow)
            return value, offset
        shift += 7
    return value, offset + 1
