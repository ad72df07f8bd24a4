"""pytest plugin that selects the tests of a tier by their marks.

A file marked `quick` runs in `make test`, a test marked `extended` only in
`make test-all`, and any other test in `make test-ci`. The runner names the tier in
ETCDPANEL_TEST_TIER; plain pytest runs every test that it is given.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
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
Cases = Parameters | Sequence[Parameters] | Callable[[Parameters], bool]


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
    if item.get_closest_marker("quick") and not item.get_closest_marker("timeout"):
        item.add_marker(pytest.mark.timeout(QUICK_TIMEOUT_SECONDS))


@pytest.hookimpl(tryfirst=True)  # before sampling
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> None:
    if current_tier() not in {Tier.QUICK, Tier.CI}:
        return
    extended = {item for item in items if _is_extended(item)}
    functions: defaultdict[str, set[pytest.Item]] = defaultdict(set)
    for item in items:
        functions[function_id(item.nodeid)].add(item)
    for name, cases in functions.items():
        mark = next(iter(cases)).get_closest_marker("extended")
        if mark and "unless" in mark.kwargs and cases <= extended:
            raise pytest.UsageError(f"{name}: `unless` matches no case")
    deselect(config, items, extended)


def _is_extended(item: pytest.Item) -> bool:
    mark = item.get_closest_marker("extended")
    if mark is None:
        return False
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    return not _matches(mark.kwargs.get("unless", ()), parameters)


def _matches(cases: Cases, parameters: Parameters) -> bool:
    if callable(cases):
        return cases(parameters)
    if isinstance(cases, Mapping):
        return all(parameters[name] == value for name, value in cases.items())
    return any(_matches(case, parameters) for case in cases)
