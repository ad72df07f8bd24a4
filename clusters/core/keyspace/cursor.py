"""The position of a page in a listing of keys."""

import base64
import re
from typing import NamedTuple, Self

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say

_CURSOR = re.compile(r"([0-9]{1,18})\.([0-9]{1,18})\.([A-Za-z0-9_-]+)")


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


def invalid_cursor_error() -> SpecError:
    text = say("This cursor does not belong to this list. Start at the first page.")
    return SpecError([Problem(field="cursor", code="cursor_invalid", text=text)])
