"""The pinned data safety and feature tests, which must pass before a merge."""

from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from tests.run.suites import ROOT
from tests.tiers import Tier, function_id, is_quick_file

SAFETY_TESTS = ROOT / "tests/data/safety_tests.txt"
FEATURE_TESTS = ROOT / "tests/data/feature_tests.txt"


def read_list(path: Path) -> list[str]:
    """Return the node IDs of a list that names files, and their tests indented."""
    tests, file = [], ""
    for line in path.read_text().splitlines():
        if line.startswith(" "):
            tests.append(f"{file}::{line.strip()}")
        elif not line.startswith("#"):
            file = line
    return tests


def find_missing(tier: Tier, passed: Iterable[str]) -> list[str]:
    """Return the tier's pinned tests of which no case has passed.

    `test_name[text]` requires a case whose ID starts with that text.
    """
    cases = defaultdict(list)
    for case in passed:
        cases[function_id(case)].append(case)
    return [
        test
        for test in dict.fromkeys(read_list(SAFETY_TESTS) + read_list(FEATURE_TESTS))
        if tier in {Tier.ALL, _tier_of(test)}
        and not any(c.startswith(test.rstrip("]")) for c in cases[function_id(test)])
    ]


def _tier_of(test: str) -> Tier:
    file = ROOT / test.partition("::")[0]
    return Tier.QUICK if file.exists() and is_quick_file(file) else Tier.CI
