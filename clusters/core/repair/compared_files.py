"""The result of comparing files, and what keeping each gives up."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple

from clusters.core.repair.copies import Comparison, DataCopy, Difference


class Option(NamedTuple):
    """A file to keep, and the files that this gives up."""

    kept: str
    given_up: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ComparedFiles:
    """The `copies` by path. The WAL of the `databases` was not given."""

    copies: Mapping[str, DataCopy]
    comparison: Comparison
    can_apply_wal: bool
    databases: tuple[str, ...] = ()

    def list_pairs(self) -> Iterator[tuple[str, str, Difference]]:
        """Yield the paths of the newer and the older file, and their difference."""
        readable = (item for item in self.copies.items() if item[1].is_readable)
        for (name, one), (other, two) in combinations(readable, 2):
            if found := self.comparison.find(one.fingerprint, two.fingerprint):
                is_newer = found.newer == one.fingerprint
                yield (name, other, found) if is_newer else (other, name, found)

    def list_options(self) -> list[Option]:
        """Return one for each distinct data; those that give up the least first."""
        options: dict[str, Option] = {}
        readable = [name for name, one in self.copies.items() if one.is_readable]
        readable.sort(key=lambda name: not self.copies[name].is_complete)
        most = max((self.copies[name].content for name in readable), default=0)
        for name in (name for name in readable if self.copies[name].content == most):
            kept = self.copies[name]
            if not any(self.comparison.are_equal(kept.fingerprint, o) for o in options):
                options[kept.fingerprint] = self._build_option(name)
        return sorted(options.values(), key=lambda option: len(option.given_up))

    def _build_option(self, kept: str) -> Option:
        covers, data = self.comparison.covers, self.copies[kept]
        given_up = (path for path, one in self.copies.items() if not covers(data, one))
        return Option(kept, tuple(given_up))
