"""The SHA-256 that etcd writes behind the database of a snapshot."""

import hashlib

TRAILER_BYTES = 32


class Checksum:
    """Follows a file whose end is not known before it is there."""

    def __init__(self) -> None:
        self._body = hashlib.sha256()
        self._last = b""

    def update(self, chunk: bytes) -> None:
        if len(chunk) < TRAILER_BYTES:
            chunk = self._last + chunk
        else:
            self._body.update(self._last)
        self._body.update(memoryview(chunk)[:-TRAILER_BYTES])  # without a copy of it
        self._last = chunk[-TRAILER_BYTES:]

    @property
    def is_valid(self) -> bool:
        """The last bytes are the checksum of all before."""
        return self._body.digest() == self._last

    @property
    def file_sha256(self) -> str:
        """That of the whole file."""
        digest = self._body.copy()
        digest.update(self._last)
        return digest.hexdigest()
