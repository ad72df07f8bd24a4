"""The payload of an age file, as specified at https://age-encryption.org/v1.

The age library writes the header. Its own streams are five times slower than OpenSSL's
cipher, and call back into Python for every 8 KiB.
"""

import base64
import hmac
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric import x25519
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

# A payload has a nonce, and a tag for each block.
NONCE_BYTES, TAG_BYTES, BLOCK_BYTES = 16, 16, 1 << 16
_STANZA = re.compile(rb"^-> X25519 (\S{43})\n(\S{43})$", re.MULTILINE)
_BECH32_TO_BASE32 = str.maketrans(
    "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L", "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
)
_BECH32_CHECKSUM_LENGTH = 6
_BLOCKS_PER_CHUNK = 16


class PayloadCipher:
    """The cipher of one file. It raises InvalidTag for damage or another key."""

    def __init__(self, header: bytes, nonce: bytes, identity: str) -> None:
        key = _unwrap_file_key(header, identity)
        signed, _, found = header.rpartition(b" ")
        mac = hmac.digest(_derive(key, b"", b"header"), signed, "sha256")
        if not hmac.compare_digest(found, base64.b64encode(mac).rstrip(b"=") + b"\n"):
            raise InvalidTag
        self._cipher = ChaCha20Poly1305(_derive(key, nonce, b"payload"))

    def encrypt(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """Call it only once: a nonce must never encrypt two contents."""
        return _transform(chunks, BLOCK_BYTES, self._cipher.encrypt)

    def decrypt(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """Yield only authenticated blocks. A missing or added end fails the last."""
        return _transform(chunks, BLOCK_BYTES + TAG_BYTES, self._cipher.decrypt)


def _unwrap_file_key(header: bytes, identity: str) -> bytes:
    data = identity.upper().rpartition("1")[2][:-_BECH32_CHECKSUM_LENGTH]
    secret = base64.b32decode(data.translate(_BECH32_TO_BASE32) + "====")
    key = x25519.X25519PrivateKey.from_private_bytes(secret)
    for stanza in _STANZA.findall(header):
        with suppress(InvalidTag, ValueError):  # for another recipient, or damaged
            share, body = (base64.b64decode(field + b"=") for field in stanza)
            shared = key.exchange(x25519.X25519PublicKey.from_public_bytes(share))
            salt = share + key.public_key().public_bytes_raw()
            wrapping = _derive(shared, salt, b"age-encryption.org/v1/X25519")
            return ChaCha20Poly1305(wrapping).decrypt(bytes(12), body, None)
    raise InvalidTag


def _derive(secret: bytes, salt: bytes, label: bytes) -> bytes:
    return HKDF(SHA256(), 32, salt, label).derive(secret)


def _transform(
    chunks: Iterable[bytes],
    size: int,
    apply: Callable[[bytes, bytes | memoryview, None], bytes],
) -> Iterator[bytes]:
    """A block's nonce is its number, and a flag that marks the last block."""
    done = []
    for number, (block, is_last) in enumerate(_split(chunks, size)):
        done.append(apply(number.to_bytes(11) + bytes([is_last]), block, None))
        if number and not done[-1]:  # only an empty file has an empty block
            raise InvalidTag
        if is_last or len(done) == _BLOCKS_PER_CHUNK:
            yield b"".join(done)
            done.clear()


def _split(
    chunks: Iterable[bytes], size: int
) -> Iterator[tuple[bytes | memoryview, bool]]:
    """Yield each block, and whether it is the last, which may be shorter."""
    held = bytearray()
    for chunk in chunks:
        view = memoryview(chunk)
        while len(held) + len(view) > size:
            taken = size - len(held)
            yield bytes(held) + view[:taken] if held else view[:taken], False
            view = view[taken:]
            held.clear()
        held += view
    yield bytes(held), True
