"""pytest plugin that selects the tests of a tier by their marks.

A file marked `quick` runs in `make test`, a test marked `extended` only in
`make test-all`, and any other test in `make test-ci`. The runner names the tier in
ETCDPANEL_TEST_TIER; plain pytest runs every test that it is given.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Mapping
from enum import StrEnum
from pathlib import Path

import pytest

VARIABLE = "ETCDPANEL_TEST_TIER"
QUICK_TIMEOUT_SECONDS = 60
MARKERS = (
    "quick: this file runs in `make test`, with only Python and make",
    (
        "extended(unless=None): runs only in `make test-all`. unless: the cases that "
        "run in CI, as parameter values, a list of those, or a function of them"
    ),
)
Parameters = Mapping[str, object]
Condition = Parameters | Callable[[Parameters], bool]


class Tier(StrEnum):
    """A selection of tests."""

    QUICK = "quick"
    CI = "ci"
    ALL = "all"

    @property
    def command(self) -> str:
        return "make test" if self is Tier.QUICK else f"make test-{self}"


def current_tier() -> Tier | None:
    name = os.environ.get(VARIABLE)
    return Tier(name) if name else None


def is_full_run() -> bool:
    """Return whether this is `make test-all`, whose random tests run longer."""
    return current_tier() is Tier.ALL


def is_quick_file(file: Path) -> bool:
    """Read the mark from the text, so that a tier imports only its own files."""
    _, _, marks = file.read_text().partition("\npytestmark = ")
    return "pytest.mark.quick" in marks.partition("\n\n")[0]


def function_id(node_id: str) -> str:
    """Return the node ID without its parameters."""
    return node_id.partition("[")[0]


def deselect(
    config: pytest.Config, items: list[pytest.Item], unwanted: set[pytest.Item]
) -> None:
    config.hook.pytest_deselected(items=list(unwanted))
    items[:] = [item for item in items if item not in unwanted]


def pytest_configure(config: pytest.Config) -> None:
    for marker in MARKERS:
        config.addinivalue_line("markers", marker)


def pytest_itemcollected(item: pytest.Item) -> None:
    if current_tier() is Tier.QUICK and not item.get_closest_marker("timeout"):
        item.add_marker(pytest.mark.timeout(QUICK_TIMEOUT_SECONDS))


@pytest.hookimpl(tryfirst=True)  # before sampling
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> None:
    tests: defaultdict[str, list[pytest.Item]] = defaultdict(list)
    for item in items:
        if any(mark.name == "quick" for mark in item.own_markers):
            raise pytest.UsageError(f"{item.nodeid}: `quick` belongs in `pytestmark`")
        if mark := item.get_closest_marker("extended"):
            _check_arguments(item, mark)
            tests[function_id(item.nodeid)].append(item)
    if current_tier() not in {Tier.QUICK, Tier.CI}:
        return
    extended = {item for cases in tests.values() for item in _extended(cases)}
    deselect(config, items, extended)


def _check_arguments(case: pytest.Item, mark: pytest.Mark) -> None:
    """Refuse a mistake that would leave all cases of a test out of CI."""
    if mark.args or mark.kwargs.keys() - {"unless"}:
        raise pytest.UsageError(f"{case.nodeid}: `extended` takes only `unless=`")
    named = (one for one in _conditions(mark) if not callable(one))
    if unknown := {name for one in named for name in one} - _parameters(case).keys():
        raise pytest.UsageError(f"{case.nodeid}: the test has no parameter {unknown}")


def _conditions(mark: pytest.Mark | None) -> list[Condition]:
    unless = mark.kwargs.get("unless", []) if mark else []
    return unless if isinstance(unless, list) else [unless]


def _parameters(case: pytest.Item) -> Parameters:
    return case.callspec.params if hasattr(case, "callspec") else {}


def _extended(cases: list[pytest.Item]) -> set[pytest.Item]:
    """Return the cases of one extended test that its `unless` does not name."""
    left = set(cases)
    for wanted in _conditions(cases[0].get_closest_marker("extended")):
        named = {case for case in cases if _matches(wanted, case)}
        if not named:
            raise pytest.UsageError(f"{cases[0].nodeid}: no case matches {wanted}")
        left -= named
    return left


def _matches(wanted: Condition, case: pytest.Item) -> bool:
    parameters = _parameters(case)
    if callable(wanted):
        return wanted(parameters)
    return all(parameters[name] == value for name, value in wanted.items())
