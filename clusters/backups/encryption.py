"""Passphrase encryption of snapshot copies, in the age format.

Each destination has one key, stored there and encrypted with the passphrase. A new
panel therefore needs only the destination and the passphrase. To decrypt by hand, run
`age -d etcdpanel-key.age > key.txt` and then `age -d -i key.txt SNAPSHOT.db.age >
snapshot.db`.
"""

import math
import os
import re
from collections.abc import Generator, Iterable
from enum import Enum, auto
from io import RawIOBase
from itertools import chain

import pyrage
from cryptography.exceptions import InvalidTag
from pyrage import x25519

from clusters.backups.age_payload import (
    BLOCK_BYTES,
    NONCE_BYTES,
    TAG_BYTES,
    PayloadCipher,
)
from clusters.core.byte_order import MARK, without_mark
from clusters.core.errors import BackendError
from clusters.core.text import say

# The length of a header is random.
MAX_HEADER_BYTES = 4096
_HEADER = re.compile(rb"age-encryption\.org/v1\n.*?\n--- \S{43}\n", re.DOTALL)


class KeyMatch(Enum):
    """For which key a file was encrypted, according to its header."""

    OWN = auto()
    OTHER = auto()
    UNREADABLE = auto()


def match_key(start: bytes, identity: str) -> KeyMatch:
    """Judge a file by its first bytes."""
    if not (header := _HEADER.match(start)):
        return KeyMatch.UNREADABLE
    try:  # with no block, it fails after it has checked the header
        key = x25519.Identity.from_str(identity)
        pyrage.decrypt(header[0] + bytes(NONCE_BYTES), [key])
    except pyrage.DecryptError as error:
        if "No matching keys" in str(error):
            return KeyMatch.OTHER
        if "file is truncated" in str(error):
            return KeyMatch.OWN
    return KeyMatch.UNREADABLE


def get_encrypted_size(start: bytes, plain_size: int) -> int:
    """Return the size that a complete file with these first bytes has."""
    header, blocks = _HEADER.match(start), max(math.ceil(plain_size / BLOCK_BYTES), 1)
    overhead = NONCE_BYTES + blocks * TAG_BYTES
    return (header.end() if header else 0) + overhead + plain_size


def new_identity() -> str:
    return str(x25519.Identity.generate())


def lock_identity(identity: str, passphrase: str) -> bytes:
    """Encrypt the key for storage; deliberately slow, to hinder guessing."""
    plain = f"{identity}\n".encode()
    return bytes(pyrage.passphrase.encrypt(plain, without_mark(passphrase)))


def _decrypt_key(locked: bytes, passphrase: str) -> bytes:
    """Try the passphrase with a byte order mark too, which earlier releases kept."""
    try:
        return bytes(pyrage.passphrase.decrypt(locked, passphrase))
    except pyrage.DecryptError:
        return bytes(pyrage.passphrase.decrypt(locked, MARK + passphrase))


def unlock_identity(locked: bytes, passphrase: str) -> str:
    try:
        return _decrypt_key(locked, without_mark(passphrase)).decode().strip()
    except pyrage.DecryptError as error:
        # age rejects a key that would take this machine more than about 16 s to unlock.
        if "work parameter" in str(error):
            raise BackendError(
                say("This machine is too slow or too busy to unlock the copies' key."),
                code="key_too_costly",
                advice=say(
                    "The panel tries again. If it keeps failing, decrypt "
                    "etcdpanel-key.age with age, and encrypt it again with age -p."
                ),
            ) from error
        raise BackendError(
            say("The passphrase does not decrypt the copies at this destination."),
            code="passphrase_wrong",
            advice=say(
                "Remove this destination and add it again with the correct passphrase. "
                "If the passphrase is correct, etcdpanel-key.age is damaged: put an "
                "intact one back, or use another folder."
            ),
        ) from error


def encrypt_stream(chunks: Iterable[bytes], identity: str) -> Generator[bytes]:
    """Encrypt a stream for the identity, holding one chunk in memory at a time."""
    recipient = x25519.Identity.from_str(identity).to_public()
    # The header of an empty file, which has a new file key.
    header = pyrage.encrypt(b"", [recipient])[: -NONCE_BYTES - TAG_BYTES]
    nonce = os.urandom(NONCE_BYTES)
    yield header + nonce
    yield from PayloadCipher(header, nonce, identity).encrypt(chunks)


def decrypt_stream(chunks: Iterable[bytes], identity: str) -> Generator[bytes]:
    """Decrypt a stream; raise BackendError if it is damaged or has another key."""
    rest, start = iter(chunks), b""
    while len(start) < BLOCK_BYTES and (chunk := next(rest, None)) is not None:
        start += chunk
    if not (header := _HEADER.match(start)):
        raise _undecryptable_error()
    end = header.end() + NONCE_BYTES
    try:
        cipher = PayloadCipher(header[0], start[header.end() : end], identity)
        yield from cipher.decrypt(chain([start[end:]], rest))
    except InvalidTag as error:
        raise _undecryptable_error() from error


def _undecryptable_error() -> BackendError:
    text = say(
        "A copy cannot be decrypted: it is damaged or was encrypted with another key."
    )
    return BackendError(text, code="copy_damaged")


class ChunkReader(RawIOBase):
    """A readable file object over an iterable of byte chunks."""

    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks = iter(chunks)
        self._pending = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]  # a buffer
        while not self._pending:
            try:
                self._pending = memoryview(next(self._chunks))
            except StopIteration:
                return 0
        size = min(len(buffer), len(self._pending))
        buffer[:size] = self._pending[:size]
        self._pending = self._pending[size:]
        return size
