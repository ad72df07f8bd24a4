"""Count the keys that etcd has, of a file with all that ever happened to each."""

import hashlib
import mmap

# Of all that is noted at a time; more keys take more than one reading.
MAX_SLOTS = 1 << 22
_OCCUPIED, _LIVE = 0b10, 0b01
_LONG_KEY_BYTES = 1 << 16


class LiveKeyCounter:
    """A key lives when the last that was noted of it was no deletion.

    Eight bytes stand for each key, in a table of fixed size: a set of Python needs ten
    times as much. Of keys in several `parts`, only those of one are counted.
    """

    def __init__(self, most: int, part: int = 0, parts: int = 1) -> None:
        slots = 1 << max(2 * most // parts, 256).bit_length()
        self._mask = min(slots, MAX_SLOTS) - 1
        self._memory = mmap.mmap(-1, 8 * (self._mask + 1))
        self._slots = memoryview(self._memory).cast("Q")
        self._part, self._parts = part, parts
        self.count = 0

    def record(self, key: bytes, *, lives: bool) -> None:
        known = _hash_key(key)
        if self._parts > 1 and known % self._parts != self._part:
            return
        known = known << 2 & 0xFFFFFFFFFFFFFFFF | _OCCUPIED
        slots, mask = self._slots, self._mask
        place = known >> 24 & mask
        while (found := slots[place]) and found & ~_LIVE != known:
            place = place + 1 & mask
        self.count += lives - (found & _LIVE)
        slots[place] = known | lives

    def close(self) -> None:
        self._slots.release()
        self._memory.close()


def count_passes(most: int) -> int:
    """How many readings it takes, so that no table is ever more than half full."""
    return max(1, -(-2 * most // MAX_SLOTS))


def _hash_key(key: bytes) -> int:
    if len(key) > _LONG_KEY_BYTES:
        return int.from_bytes(hashlib.blake2b(key, digest_size=8).digest())
    return hash(key) & 0xFFFFFFFFFFFFFFFF
