"""Streams of chunks through the age library."""

import os
import threading
from itertools import repeat

import pyrage
import pytest

from clusters.backups.encryption import (
    decrypt_stream,
    encrypt_stream,
    get_encrypted_size,
)
from clusters.core.errors import BackendError

KEY, OTHER = (pyrage.x25519.Identity.generate() for _ in range(2))
BLOCK_BYTES = 1 << 16
STORED_BLOCK = BLOCK_BYTES + 16


def split(content, size):
    return [b"", *(content[n : n + size] for n in range(0, len(content), size)), b""]


def read_until_error(stored):
    found = []
    with pytest.raises(BackendError) as caught:
        found.extend(decrypt_stream([stored], str(KEY)))
    assert caught.value.code == "copy_damaged"
    return b"".join(found)


@pytest.mark.parametrize("chunk", [97, BLOCK_BYTES, STORED_BLOCK, 1 << 20])
@pytest.mark.parametrize("blocks", [0, 1, 2, 16, 17])
def test_chunks_of_any_size_give_the_same_file(blocks, chunk):
    for extra in (-1, 0, 1):
        content = os.urandom(max(blocks * BLOCK_BYTES + extra, 0))
        ours = b"".join(encrypt_stream(split(content, chunk), str(KEY)))
        assert pyrage.decrypt(ours, [KEY]) == content
        assert len(ours) == get_encrypted_size(ours, len(content))
        theirs = pyrage.encrypt(content, [OTHER.to_public(), KEY.to_public()])
        assert b"".join(decrypt_stream(split(theirs, chunk), str(KEY))) == content


def test_a_stream_is_read_in_the_callers_thread_and_only_a_little_ahead():
    readers, threads = [], threading.active_count()

    def endless():
        for chunk in repeat(bytes(1 << 20)):
            readers.append(threading.current_thread())
            yield chunk

    stream = encrypt_stream(endless(), str(KEY))
    assert next(stream)
    stream.close()
    assert set(readers) == {threading.current_thread()}
    assert len(readers) <= 4
    assert threading.active_count() <= threads


def test_every_changed_or_missing_byte_of_a_file_is_noticed():
    stored = pyrage.encrypt(b"keys", [KEY.to_public()])
    for at, byte in enumerate(stored):
        assert not read_until_error(stored[:at])
        for changed in (byte ^ 1, byte ^ 0x80):
            assert not read_until_error(
                stored[:at] + bytes([changed]) + stored[at + 1 :]
            )


def test_blocks_cannot_be_dropped_added_or_reordered():
    content = os.urandom(20 * BLOCK_BYTES)
    stored = pyrage.encrypt(content, [KEY.to_public()])
    start, blocks = stored[: -20 * STORED_BLOCK], stored[-20 * STORED_BLOCK :]
    first, second, *rest = filter(None, split(blocks, STORED_BLOCK))
    for changed in (
        [first, second, *rest[:-1]],
        [first, *rest],
        [second, first, *rest],
        [blocks, rest[-1]],
        [blocks, b"\0"],
    ):
        assert content.startswith(read_until_error(start + b"".join(changed)))


def test_a_file_for_another_key_is_refused():
    assert not read_until_error(pyrage.encrypt(b"keys", [OTHER.to_public()]))


def test_a_failed_read_is_no_damage():
    def chunks():
        yield pyrage.encrypt(bytes(2 * BLOCK_BYTES), [KEY.to_public()])[:-100]
        raise ConnectionResetError

    with pytest.raises(ConnectionResetError):
        list(decrypt_stream(chunks(), str(KEY)))
