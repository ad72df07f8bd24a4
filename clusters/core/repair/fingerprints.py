"""The result of comparing files, as the variable that the manual scripts check.

Each word of FINGERPRINTS is NAME:ROLE:REVISION:FINGERPRINT.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from itertools import combinations
from typing import NamedTuple

from clusters.core.repair.copies import Comparison, DataCopy, Difference

FOLDER, SUFFIX = "etcd-repair", ".data"


class Role(StrEnum):
    """What scripts may do with a file's data. Any of them may be set aside.

    KEEP can be restored, and KEEP and OLDER can be started. STALE is contained in the
    kept data like OLDER, but Raft could prefer it. DROP is given up.
    """

    KEEP = "keep"
    OLDER = "older"
    STALE = "stale"
    DROP = "drop"


class Option(NamedTuple):
    """A file to keep, the files that this gives up, and the line that says so."""

    kept: str
    given_up: tuple[str, ...]
    command: str


def as_word(name: str) -> str:
    """Return a name that is safe in a file's name and in FINGERPRINTS."""
    return re.sub(r"[^\w.-]|^[.-]", "_", name, flags=re.ASCII)


@dataclass(frozen=True, slots=True)
class ComparedFiles:
    """The `copies` by path. `commits` has what the WAL of each needs to be applied.

    The WAL of the `databases` was not given.
    """

    copies: Mapping[str, DataCopy]
    comparison: Comparison
    commits: Mapping[str, str]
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
        words, given_up = list[str](), list[str]()
        for path, data in self.copies.items():
            role = self._find_role(self.copies[kept], data)
            is_source = path == kept and role is Role.DROP
            name = as_word(path.rstrip("/").rpartition("/")[2].removesuffix(SUFFIX))
            words += (
                f"{name}:{one}:{data.revision}:{data.fingerprint}"
                for one in [role] + [Role.KEEP] * is_source
            )
            given_up += [path] * (role is Role.DROP)
        return Option(kept, tuple(given_up), f"export FINGERPRINTS='{' '.join(words)}'")

    def _find_role(self, kept: DataCopy, data: DataCopy) -> Role:
        if not self.comparison.covers(kept, data):
            return Role.DROP
        if self.comparison.are_equal(kept.fingerprint, data.fingerprint):
            return Role.KEEP
        is_stale = data.would_override(kept) or not data.can_start
        return Role.STALE if is_stale else Role.OLDER
