"""Sets of revisions, which identify deletes, and their text form: `41,57-60`."""

import re
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Self

from clusters.core.errors import field_error
from clusters.core.keyspace.limits import MAX_REVISION
from clusters.core.text import say

_SPAN = re.compile(r"([0-9]{1,19})(?:-([0-9]{1,19}))?")
# A cluster begins at revision 1, without keys.
_FIRST_WRITE = 2


@dataclass(frozen=True, slots=True)
class Revisions:
    """The first and last revision of each span, in order. No two spans touch."""

    spans: tuple[tuple[int, int], ...] = ()

    @classmethod
    def of(cls, spans: Iterable[tuple[int, int]]) -> Self:
        merged: list[tuple[int, int]] = []
        for first, last in sorted(span for span in spans if span[0] <= span[1]):
            if merged and first <= merged[-1][1] + 1:
                merged[-1] = merged[-1][0], max(last, merged[-1][1])
            else:
                merged.append((first, last))
        return cls(tuple(merged))

    @classmethod
    def parse(cls, text: str) -> Self:
        return cls.of(map(_parse_span, text.replace(",", " ").split()))

    @property
    def first(self) -> int:
        return self.spans[0][0]

    @property
    def last(self) -> int:
        return self.spans[-1][1]

    @property
    def count(self) -> int:
        return sum(last - first + 1 for first, last in self.spans)

    def after(self, revision: int) -> Self:
        return self.of((max(first, revision + 1), last) for first, last in self.spans)

    def until(self, revision: int) -> Self:
        return self.of((first, min(last, revision)) for first, last in self.spans)

    def covers(self, other: Revisions) -> bool:
        return self | other == self

    def __or__(self, other: Revisions) -> Self:
        return self.of((*self.spans, *other.spans))

    def __bool__(self) -> bool:
        return bool(self.spans)

    def __contains__(self, revision: int) -> bool:
        index = bisect_right(self.spans, revision, key=lambda span: span[0])
        return index > 0 and revision <= self.spans[index - 1][1]

    def __iter__(self) -> Iterator[int]:
        for first, last in self.spans:
            yield from range(first, last + 1)

    def __str__(self) -> str:
        return ",".join(str(a) if a == b else f"{a}-{b}" for a, b in self.spans)


def _parse_span(text: str) -> tuple[int, int]:
    if found := _SPAN.fullmatch(text):
        first, last = int(found[1]), int(found[2] or found[1])
        if _FIRST_WRITE <= first <= last <= MAX_REVISION:
            return first, last
    message = say(
        "Give the revisions of the deletes, such as 41 or 41,57-60, the ID of a "
        "rename, or `last`."
    )
    raise field_error("deletes", "invalid", message)
