"""Snapshot stream messages are parsed like etcd's own stubs parse them."""

import pytest

from clusters.core.errors import BackendError
from clusters.etcd.compat import etcdrpc
from clusters.etcd.snapshot_stream import extract_blob


@pytest.mark.parametrize("blob", [b"", b"x", bytes(range(256)) * 128])
@pytest.mark.parametrize("remaining", [0, 1, 300 * 10**6])
def test_blob_matches_the_stubs(blob, remaining):
    header = etcdrpc.ResponseHeader(cluster_id=2**63, revision=5)
    serialized = etcdrpc.SnapshotResponse(
        header=header, remaining_bytes=remaining, blob=blob
    ).SerializeToString()
    later = b"\x22\x053.7.0"  # a field that the stub does not know
    assert extract_blob(serialized) == extract_blob(serialized + later) == blob


@pytest.mark.parametrize("message", [b"\x1a\x05abc", b"\x1a", b"\x1d1234", b"\xff\xff"])
def test_malformed_message_is_rejected(message):
    with pytest.raises(BackendError):
        extract_blob(message)
