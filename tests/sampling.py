"""pytest plugin that samples the matrices of versions and hosts in `make test-ci`.

Every combination of a test's other parameters runs, so no seed leaves out a feature.
Tests marked `guarantee` are not sampled. tests/seed.txt determines the sample unless
ETCDPANEL_SEED is set.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping
from hashlib import sha256
from pathlib import Path

import pytest

from tests.tiers import Parameters, Tier, current_tier, deselect, function_id

MARKER = (
    "sampled(one_of, each=None): CI runs one value of the parameters `one_of` for each "
    "combination of the others. each: a function of the parameters, each of whose "
    "results must occur too"
)
# The names of the parameters and fixtures that may be sampled.
VERSIONS_AND_HOSTS = {
    *("line", "store", "formed", "run"),  # an etcd version
    *("engine", "world", "hasty", "contained", "site_as", "which"),  # a Docker engine
    *("host", "host_setup", "demo_host", "kind"),  # a kind of host
}
SEED_FILE = Path(__file__).with_name("seed.txt")


def seed() -> int:
    """Return the seed of every sample and random choice in a run."""
    return int(os.environ.get("ETCDPANEL_SEED") or SEED_FILE.read_text())


def chosen(rows: Mapping[str, Collection[Hashable]], seed: int) -> set[str]:
    """Return the first name of each row.

    The order depends only on the seed and the name, so adding or removing a name does
    not affect names outside its rows.
    """
    order = sorted(rows, key=lambda name: sha256(f"{seed} {name}".encode()).digest())
    first: dict[Hashable, str] = {}
    for name in order:
        for row in rows[name]:
            first.setdefault(row, name)
    return set(first.values())


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", MARKER)


def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> None:
    if current_tier() is not Tier.CI:
        return
    tests: defaultdict[str, dict[str, list[Hashable]]] = defaultdict(dict)
    for item in items:
        mark = item.get_closest_marker("sampled")
        if not mark or item.get_closest_marker("guarantee"):
            continue
        if others := set(mark.kwargs["one_of"]) - VERSIONS_AND_HOSTS:
            raise pytest.UsageError(
                f"{item.nodeid}: only versions and hosts are sampled, not {others}; "
                "name the cases for CI with `extended(unless=...)`"
            )
        if hasattr(item, "callspec"):
            rows = _rows(item.callspec.params, **mark.kwargs)
            tests[function_id(item.nodeid)][item.nodeid] = list(rows)
    left_out: set[str] = set()
    for cases in tests.values():
        left_out |= cases.keys() - chosen(cases, seed())
    deselect(config, items, {item for item in items if item.nodeid in left_out})


def _rows(
    values: Parameters,
    one_of: Collection[str],
    each: Callable[[Parameters], object] | None = None,
) -> Iterator[Hashable]:
    """Yield the rows that a combination of parameters covers."""
    yield "others", repr([values[name] for name in values if name not in one_of])
    if each:
        yield "each", repr(each(values))
