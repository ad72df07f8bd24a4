"""The SHA-256 that etcd writes behind the database of a snapshot."""

import hashlib

TRAILER_BYTES = 32


class Checksum:
    """Follows a file whose end is not known before it is there."""

    def __init__(self) -> None:
        self._body = hashlib.sha256()
        self._last = b""

    def update(self, piece: bytes) -> None:
        if len(piece) < TRAILER_BYTES:
            piece = self._last + piece
        else:
            self._body.update(self._last)
        self._body.update(memoryview(piece)[:-TRAILER_BYTES])  # without a copy of it
        self._last = piece[-TRAILER_BYTES:]

    @property
    def is_valid(self) -> bool:
        """The last bytes are the checksum of all before."""
        return self._body.digest() == self._last

    @property
    def file_sha256(self) -> str:
        """That of the whole file."""
        whole = self._body.copy()
        whole.update(self._last)
        return whole.hexdigest()
