"""Find text in a value, in either ASCII case, also where JSON has escaped it.

Encoders differ in what they escape, so the value is unescaped instead of the text being
escaped. The time is linear in the size of the value.
"""

import json
import re
from bisect import bisect_right
from collections.abc import Iterator
from functools import lru_cache
from itertools import accumulate

_ESCAPE = re.compile(
    rb'(\\(?:["\\/bfnrt]|u(?i:d[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|[0-9a-f]{4})))'
)
# A JSON string may itself hold JSON.
_ESCAPE_LEVELS = 2


def find_spans(
    value: bytes, wanted: bytes, levels: int = _ESCAPE_LEVELS
) -> Iterator[tuple[int, int]]:
    """Yield the start and end of literal matches, then of those after unescaping.

    The same match can be yielded once for each level.
    """
    if not wanted:
        return
    text, wanted = value.lower(), wanted.lower()
    start = text.find(wanted)
    while start >= 0:
        yield start, start + len(wanted)
        start = text.find(wanted, start + len(wanted))
    if levels and b"\\" in value:
        yield from _find_escaped(value, wanted, levels - 1)


def _find_escaped(
    value: bytes, wanted: bytes, levels: int
) -> Iterator[tuple[int, int]]:
    written = _ESCAPE.split(value)  # every second part is an escape
    meant = written.copy()
    meant[1::2] = map(_unescape, written[1::2])
    written_starts: list[int] = []
    meant_starts: list[int] = []

    def locate(offset: int) -> int:
        part = bisect_right(meant_starts, offset) - 1
        return written_starts[part] + offset - meant_starts[part]

    for start, end in find_spans(b"".join(meant), wanted, levels):
        if not written_starts:  # most values have no match
            written_starts += accumulate(map(len, written), initial=0)
            meant_starts += accumulate(map(len, meant), initial=0)
        yield locate(start), locate(end)


@lru_cache(maxsize=8192)
def _unescape(escape: bytes) -> bytes:
    character: str = json.loads(b'"%s"' % escape.lower())
    return character.encode(errors="surrogatepass")
