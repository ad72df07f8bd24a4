"""What the reader of a file of keys has dropped, reinterpreted or found missing."""

from collections import Counter
from collections.abc import Iterator
from functools import reduce

from clusters.core.errors import Problem
from clusters.core.text import Text, say

INCOMPLETE = "file_incomplete"
AMBIGUOUS = "file_ambiguous"
BINARY_KEYS = "binary_keys"
NO_FOLDERS = "keys_without_folders"


class Doubts:
    """Counts each kind of doubt. Warnings are logged, so none may quote a value."""

    def __init__(self) -> None:
        self._first: dict[str, tuple[str, int, Text]] = {}
        self._counts: Counter[str] = Counter()
        self._refusing: set[str] = set()

    def add(
        self, line: int, why: Text, code: str = AMBIGUOUS, *, refuses: bool = False
    ) -> None:
        """Line 0 is the whole file. With `refuses`, it always needs acceptance."""
        self._first.setdefault(why.template, (code, line, why))
        self._counts[why.template] += 1
        if refuses or code == INCOMPLETE:
            self._refusing.add(code)

    def to_problems(self) -> Iterator[Problem]:
        """Yield one warning for each code."""
        texts: dict[str, list[Text]] = {}
        for code, line, why in self._first.values():
            text = say("Line {line}: {why}", line=line, why=why) if line else why
            if more := self._counts[why.template] - 1:
                text = say("{why} Further cases: {count}.", why=text, count=more)
            texts.setdefault(code, []).append(text)
        for code, each in texts.items():
            text = reduce(lambda a, b: say("{first} {second}", first=a, second=b), each)
            yield warning(code, text, is_advisory=code not in self._refusing)


def warning(code: str, text: Text, *, is_advisory: bool = False) -> Problem:
    return Problem(
        field="accept", code=code, text=text, can_accept=True, is_advisory=is_advisory
    )
