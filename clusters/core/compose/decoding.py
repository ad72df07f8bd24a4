"""Decoding and cleanup of uploaded or pasted file content."""

import re
from collections.abc import Sequence

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say

# Replaces bytes that cannot be decoded.
UNREADABLE = "\N{REPLACEMENT CHARACTER}"

_BYTE_ORDER_MARKS = (
    (b"\xef\xbb\xbf", "utf-8"),
    (b"\xff\xfe\x00\x00", "utf-32-le"),
    (b"\x00\x00\xfe\xff", "utf-32-be"),
    (b"\xff\xfe", "utf-16-le"),
    (b"\xfe\xff", "utf-16-be"),
)
# Without a BOM, the zero bytes of the first (ASCII) character show the encoding.
_UNMARKED = (
    (re.compile(rb"[^\0]\0\0\0"), "utf-32-le"),
    (re.compile(rb"\0\0\0[^\0]"), "utf-32-be"),
    (re.compile(rb"[^\0]\0"), "utf-16-le"),
    (re.compile(rb"\0[^\0]"), "utf-16-be"),
)
_SPACES = re.compile("[\N{NO-BREAK SPACE}\N{FIGURE SPACE}\N{NARROW NO-BREAK SPACE}]")
# Chats and web pages insert soft hyphens, joiners and direction marks.
_INVISIBLE = re.compile(
    "[\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2064\u2066-\u2069\ufeff]"
)
_FENCE = re.compile(r"[ \t]*(?:`{3,}|~{3,})[^`]*")
_SERVICES = re.compile(r"""\s*["'{]*services["']?\s*:""")


def decode(content: bytes) -> str:
    """Decode a file, replacing undecodable bytes with UNREADABLE.

    They are harmless in comments; anywhere else the caller must reject them.
    """
    encoding, start = detect_encoding(content)
    return content[start:].decode(encoding, "replace")


def detect_encoding(head: bytes) -> tuple[str, int]:
    """Return a file's encoding, and the length of its byte order mark."""
    for mark, encoding in _BYTE_ORDER_MARKS:
        if head.startswith(mark):
            return encoding, len(mark)
    return next((name for start, name in _UNMARKED if start.match(head)), "utf-8"), 0


def normalize_text(text: str) -> str:
    """Normalize line endings and spaces, and remove invisible characters."""
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    return _INVISIBLE.sub("", _SPACES.sub(" ", text))


def without_fences(text: str, *, field: str) -> str:
    """Extract the fenced Markdown block, preserving line numbers.

    Lines outside the block are blanked. Raise SpecError if several blocks qualify.
    """
    lines = text.split("\n")
    fences = [number for number, line in enumerate(lines) if _FENCE.fullmatch(line)]
    if not fences or not _is_real_fence(lines, fences[0]):
        return text
    blocks = _blocks(lines, fences)
    named = [b for b in blocks if any(map(_SERVICES.match, lines[b.start : b.stop]))]
    chosen = named or blocks
    if len(chosen) > 1:
        message = say(
            "Line {line} starts a second Markdown block. Keep only the one with the "
            "Compose file.",
            line=chosen[1].start,
        )
        problem = Problem(field=field, code="compose_not_yaml", text=message)
        raise SpecError([problem])
    selected = chosen[0] if chosen else range(0)
    return "\n".join(line if n in selected else "" for n, line in enumerate(lines))


def _is_real_fence(lines: Sequence[str], fence: int) -> bool:
    """Return whether a fence is Markdown; in a YAML value it would be indented."""
    before = any(line.strip() and line.lstrip()[0] != "#" for line in lines[:fence])
    return not before or not lines[fence][0].isspace()


def _blocks(lines: Sequence[str], fences: Sequence[int]) -> list[range]:
    """Return the line ranges between fences; a single fence is half of a pair."""
    if len(fences) == 1:
        is_last = not any(line.strip() for line in lines[fences[0] + 1 :])
        return [range(fences[0]) if is_last else range(fences[0] + 1, len(lines))]
    ends = [*fences, len(lines)]
    pairs = zip(ends[::2], ends[1::2], strict=False)
    return [range(start + 1, end) for start, end in pairs]
