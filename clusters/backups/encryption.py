"""Passphrase encryption of snapshot copies, in the age format.

Each destination has one key, stored there and encrypted with the passphrase. A new
panel therefore needs only the destination and the passphrase. To decrypt by hand, run
`age -d etcdpanel-key.age > key.txt` and then `age -d -i key.txt SNAPSHOT.db.age >
snapshot.db`.
"""

import math
import re
import threading
from collections.abc import Callable, Generator, Iterable, Iterator
from enum import Enum, auto
from io import BufferedReader, BufferedWriter, RawIOBase
from queue import SimpleQueue
from typing import Any, BinaryIO

import pyrage
from pyrage import x25519

from clusters.core.byte_order import MARK, without_mark
from clusters.core.errors import BackendError
from clusters.core.text import say

_CHUNK_BYTES = 1 << 20
# An age file has a header of random length, a nonce, and a tag for each block.
MAX_HEADER_BYTES, _NONCE_BYTES, _TAG_BYTES, _BLOCK_BYTES = 4096, 16, 16, 1 << 16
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
        pyrage.decrypt(header[0] + bytes(_NONCE_BYTES), [key])
    except pyrage.DecryptError as error:
        if "No matching keys" in str(error):
            return KeyMatch.OTHER
        if "file is truncated" in str(error):
            return KeyMatch.OWN
    return KeyMatch.UNREADABLE


def get_encrypted_size(start: bytes, plain_size: int) -> int:
    """Return the size that a complete file with these first bytes has."""
    header, blocks = _HEADER.match(start), max(math.ceil(plain_size / _BLOCK_BYTES), 1)
    overhead = _NONCE_BYTES + blocks * _TAG_BYTES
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
    return _transform(
        chunks, lambda source, sink: pyrage.encrypt_io(source, sink, [recipient])
    )


def decrypt_stream(chunks: Iterable[bytes], identity: str) -> Generator[bytes]:
    """Decrypt a stream; raise BackendError if it is damaged or has another key."""
    key = x25519.Identity.from_str(identity)

    def decrypt(source: BinaryIO, sink: BinaryIO) -> None:
        try:
            pyrage.decrypt_io(source, sink, [key])
        except (pyrage.DecryptError, OSError) as error:
            text = say(
                "A copy cannot be decrypted: it is damaged or was encrypted with "
                "another key."
            )
            raise BackendError(text, code="copy_damaged") from error

    return _transform(chunks, decrypt)


def _transform(
    chunks: Iterable[bytes], copy: Callable[[BinaryIO, BinaryIO], None]
) -> Generator[bytes]:
    """Run the file-to-file `copy` in a thread, and yield its output.

    The caller's thread reads `chunks`, one ahead, so they may come from the database.
    """
    inputs: SimpleQueue[bytes | None] = SimpleQueue()
    events: SimpleQueue[bytes | _Event] = SimpleQueue()
    errors: list[BaseException] = []

    def receive() -> Iterator[bytes]:
        while (chunk := inputs.get()) is not None:
            events.put(_Event.NEEDS_INPUT)
            yield chunk

    def run() -> None:
        try:
            with BufferedWriter(_ChunkWriter(events.put), _CHUNK_BYTES) as sink:
                copy(BufferedReader(ChunkReader(receive()), _CHUNK_BYTES), sink)
        except BaseException as error:  # noqa: BLE001 (the caller raises it)
            errors.append(error)
        events.put(_Event.ENDED)

    remaining = filter(None, chunks)  # a compressor yields mostly empty ones
    events.put(_Event.NEEDS_INPUT)
    worker = threading.Thread(target=run, name="age", daemon=True)
    worker.start()
    try:
        while (event := events.get()) is not _Event.ENDED:
            if event is _Event.NEEDS_INPUT:
                inputs.put(next(remaining, None))
            else:
                yield event
    finally:
        inputs.put(None)
        worker.join()
    if errors:
        raise errors[0]


class _Event(Enum):
    """What the thread of `_transform` reports between its chunks of output."""

    NEEDS_INPUT = auto()
    ENDED = auto()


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


class _ChunkWriter(RawIOBase):
    """A file that passes what is written to a function."""

    def __init__(self, receive: Callable[[bytes], None]) -> None:
        self._receive = receive

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        self._receive(bytes(data))
        return len(data)
