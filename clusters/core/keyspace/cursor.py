"""The position in a listing of keys, or in a scan of all keys of a range."""

import base64
import re
from dataclasses import dataclass
from typing import NamedTuple, Self

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say

_CURSOR = re.compile(r"([0-9]{1,18})\.([0-9]{1,18})\.([A-Za-z0-9_-]+)")
_SCAN = re.compile(r"([0-9]{1,20})\.([0-9]{1,18})\.([0-9]{1,9})\.(.+)")


class PageCursor(NamedTuple):
    """The revision and key count of the first page, and the key to start at."""

    revision: int
    total: int
    start: bytes

    def encode(self) -> str:
        start = base64.urlsafe_b64encode(self.start).decode().rstrip("=")
        return f"{self.revision}.{self.total}.{start}"

    @classmethod
    def parse(cls, text: str, prefix: bytes) -> Self:
        """Return the position, which is the start of the prefix for an empty text."""
        if not text:
            return cls(0, 0, prefix)
        match = _CURSOR.fullmatch(text)
        if match and len(match[3]) % 4 != 1:
            start = base64.urlsafe_b64decode(match[3] + "==")
            if start.startswith(prefix):
                return cls(int(match[1]), int(match[2]), start)
        raise invalid_cursor_error()


@dataclass(frozen=True, slots=True)
class ScanPosition:
    """The key to continue at, after `done` of the `total` keys at a revision."""

    start: bytes
    revision: int = 0
    cluster_id: int = 0
    total: int = 0
    done: int = 0
    # The length of the prefix that bounds the next Range
    depth: int = 0

    @property
    def is_done(self) -> bool:
        return self.done >= self.total

    def encode(self) -> str:
        page = PageCursor(self.revision, self.total, self.start).encode()
        return f"{self.cluster_id}.{self.done}.{self.depth}.{page}"

    @classmethod
    def parse(cls, text: str, prefix: bytes) -> Self:
        if not text:
            return cls(prefix)
        if not (match := _SCAN.fullmatch(text)):
            raise invalid_cursor_error()
        revision, total, start = PageCursor.parse(match[4], prefix)
        return cls(start, revision, int(match[1]), total, int(match[2]), int(match[3]))


def invalid_cursor_error() -> SpecError:
    text = say("This cursor does not belong to this list. Start at the first page.")
    return SpecError([Problem(field="cursor", code="cursor_invalid", text=text)])
