"""All suites, in the order in which they are begun; some run side by side."""

import os
from dataclasses import dataclass
from pathlib import Path

from tests.parts import postgres_address
from tests.sampling import is_whole, seed

ROOT = Path(__file__).resolve().parents[2]
DESK = ("tests/models", "tests/actions", "tests/queries")
DOORS = ("tests/api", "tests/web", "tests/admin", "tests/management")
# Where sessions and locks decide. The rest of the engine does not notice its database.
_LEASES = tuple(
    f"tests/engine/test_{name}.py"
    for name in (
        *("cancel", "crashes", "failpoints", "leases", "old_data", "state_machine"),
    )
)
SESSIONS = (*_LEASES, "tests/engine/health/test_concurrency.py")

# Both work on both databases. Each run has one of them on PostgreSQL, if that is there,
# and the other on SQLite; a whole run has all on both.
CHOSEN = DESK if seed() % 2 else SESSIONS
ON_POSTGRES = ("tests/engine", *DESK) if is_whole() else CHOSEN
ELSEWHERE = CHOSEN if postgres_address() and not is_whole() else ()


def _of(folder: str) -> tuple[str, ...]:
    files = (f"{folder}/{file.name}" for file in (ROOT / folder).glob("test_*.py"))
    return tuple(sorted(files))


# Real clusters that lose something, and what brings it back: half of all scenarios, so
# that no suite is begun first and ends last.
LOSSES = tuple(
    f"tests/scenarios/test_{name}.py"
    for name in (
        *("login", "lost_machines", "lost_name_server", "lost_stores", "places"),
        *("recovering", "replace", "restore_kills", "restoring", "uploading"),
        *("panel_backup", "restore_safety"),
    )
)
LIVES = tuple(file for file in _of("tests/scenarios") if file not in LOSSES)
_ENGINE = (*_of("tests/engine"), *_of("tests/engine/health"))
ENGINE = tuple(file for file in _ENGINE if file not in ELSEWHERE)
SHAPE = _of("tests")


@dataclass(frozen=True, kw_only=True)
class Suite:
    """Some test files, and what they need to know."""

    name: str
    paths: tuple[str, ...]
    read_only: tuple[str, ...] = ()  # of these paths: collected, but not run
    on_postgres: bool = False
    only_in_test_all: bool = False
    on_bare_machine: bool = False  # as with Python and make alone

    @property
    def is_enabled(self) -> bool:
        """Only where all parts are there must their absence be pretended."""
        if self.only_in_test_all:
            return is_whole()
        return not self.on_bare_machine or os.environ.get("CI") == "true"


# For two cores: whoever breaks things, or asks a real engine, waits more than it works.
AT_ONCE = 3
# The longest first: each worker takes the next one that is left, so all end together.
SUITES: tuple[Suite, ...] = (
    Suite(name="scenarios-lifecycle", paths=LIVES),
    Suite(name="scenarios-recovery", paths=LOSSES),
    Suite(name="sequences", paths=("tests/sequences",)),
    Suite(name="engine", paths=ENGINE),
    Suite(
        name="drivers",
        paths=("tests/drivers", "tests/etcd", "tests/snapshots"),
    ),
    Suite(name="interfaces", paths=DOORS),
    Suite(
        name="postgres",
        paths=ON_POSTGRES,
        on_postgres=True,
    ),
    Suite(
        name="unit",
        paths=("tests/core", *SHAPE, *(path for path in DESK if path not in ELSEWHERE)),
    ),
    Suite(name="browser", paths=("tests/browser",)),
    Suite(name="faults-panel", paths=("tests/faults/panel",)),
    Suite(name="faults-outside", paths=("tests/faults/outside",)),
    Suite(name="clients", paths=("tests/clients",), only_in_test_all=True),
    Suite(name="launcher", paths=("tests/up",)),
    Suite(name="discovery", paths=("tests/meeting", "tests/discovery")),
    Suite(name="soak", paths=("tests/soak",)),
    Suite(
        name="bare-machine",
        paths=("tests",),
        read_only=("tests/engine", "tests/up", "tests/promises", *DOORS, *DESK, *SHAPE),
        on_bare_machine=True,
    ),
    Suite(name="promises", paths=("tests/promises",)),
)
