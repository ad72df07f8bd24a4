"""The SHA-256 trailer that etcd appends to the database in a snapshot."""

import hashlib

TRAILER_BYTES = 32


class Checksum:
    """Incremental checksum of a stream whose length is not known in advance."""

    def __init__(self) -> None:
        self._body = hashlib.sha256()
        self._last = b""

    def update(self, chunk: bytes) -> None:
        if len(chunk) < TRAILER_BYTES:
            chunk = self._last + chunk
        else:
            self._body.update(self._last)
        self._body.update(memoryview(chunk)[:-TRAILER_BYTES])  # avoids a copy
        self._last = chunk[-TRAILER_BYTES:]

    @property
    def is_valid(self) -> bool:
        """Whether the last 32 bytes are the SHA-256 of everything before them."""
        return self._body.digest() == self._last

    @property
    def file_sha256(self) -> str:
        """The SHA-256 of the entire file, including the trailer."""
        digest = self._body.copy()
        digest.update(self._last)
        return digest.hexdigest()
