"""All suites, in the order in which they are begun; some run side by side."""

import os
from dataclasses import dataclass
from pathlib import Path

from tests.parts import postgres_address
from tests.sampling import is_full_run, seed

ROOT = Path(__file__).resolve().parents[2]
DATA_LAYERS = ("tests/models", "tests/actions", "tests/queries")
INTERFACES = ("tests/api", "tests/web", "tests/admin", "tests/management")
# Where sessions and locks decide. The rest of the engine does not notice its database.
_LEASES = tuple(
    f"tests/engine/test_{name}.py"
    for name in (
        *("cancel", "crashes", "failpoints", "leases", "old_data", "state_machine"),
    )
)
LOCKING_TESTS = (*_LEASES, "tests/engine/health/test_concurrency.py")

# Both work on both databases. Each run has one of them on PostgreSQL, if that is there,
# and the other on SQLite; a whole run has all on both.
CHOSEN = DATA_LAYERS if seed() % 2 else LOCKING_TESTS
ON_POSTGRES = ("tests/engine", *DATA_LAYERS) if is_full_run() else CHOSEN
POSTGRES_ONLY = CHOSEN if postgres_address() and not is_full_run() else ()


def _test_files(folder: str) -> tuple[str, ...]:
    files = (f"{folder}/{file.name}" for file in (ROOT / folder).glob("test_*.py"))
    return tuple(sorted(files))


# Real clusters that lose something, and what brings it back: half of all scenarios, so
# that no suite is begun first and ends last.
RECOVERY_SCENARIOS = tuple(
    f"tests/scenarios/test_{name}.py"
    for name in (
        *("login", "lost_machines", "lost_name_server", "lost_stores", "places"),
        *("recovering", "replace", "restore_kills", "restoring", "uploading"),
        *("panel_backup", "restore_safety"),
    )
)
LIFECYCLE_SCENARIOS = tuple(
    file for file in _test_files("tests/scenarios") if file not in RECOVERY_SCENARIOS
)
_ENGINE = (*_test_files("tests/engine"), *_test_files("tests/engine/health"))
ENGINE = tuple(file for file in _ENGINE if file not in POSTGRES_ONLY)
TOP_LEVEL_TESTS = _test_files("tests")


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
            return is_full_run()
        return not self.on_bare_machine or os.environ.get("CI") == "true"


# For two cores: whoever breaks things, or asks a real engine, waits more than it works.
MAX_PARALLEL = 3
# The longest first: each worker takes the next one that is left, so all end together.
SUITES: tuple[Suite, ...] = (
    Suite(name="scenarios-lifecycle", paths=LIFECYCLE_SCENARIOS),
    Suite(name="scenarios-recovery", paths=RECOVERY_SCENARIOS),
    Suite(name="sequences", paths=("tests/sequences",)),
    Suite(name="engine", paths=ENGINE),
    Suite(
        name="drivers",
        paths=("tests/drivers", "tests/etcd", "tests/snapshots"),
    ),
    Suite(name="interfaces", paths=INTERFACES),
    Suite(
        name="postgres",
        paths=ON_POSTGRES,
        on_postgres=True,
    ),
    Suite(
        name="unit",
        paths=(
            "tests/core",
            *TOP_LEVEL_TESTS,
            *(path for path in DATA_LAYERS if path not in POSTGRES_ONLY),
        ),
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
        read_only=(
            "tests/engine",
            "tests/up",
            "tests/promises",
            *INTERFACES,
            *DATA_LAYERS,
            *TOP_LEVEL_TESTS,
        ),
        on_bare_machine=True,
    ),
    Suite(name="promises", paths=("tests/promises",)),
)
