"""All suites, in start order; some run in parallel."""

import os
from dataclasses import dataclass
from pathlib import Path

from tests.dependencies import postgres_address
from tests.sampling import is_full_run, seed

ROOT = Path(__file__).resolve().parents[2]
DATA_LAYERS = ("tests/models", "tests/actions", "tests/queries")
INTERFACES = ("tests/api", "tests/web", "tests/admin", "tests/management")
# Engine tests that depend on database sessions and locks; the others are
# database-independent.
_LEASES = tuple(
    f"tests/engine/test_{name}.py"
    for name in (
        *("cancel", "crashes", "failpoints", "leases", "old_data", "state_machine"),
    )
)
LOCKING_TESTS = (*_LEASES, "tests/engine/health/test_concurrency.py")

# Both groups work on both databases. Each run uses PostgreSQL, if available, for one
# and SQLite for the other; a full run uses both for both.
CHOSEN = DATA_LAYERS if seed() % 2 else LOCKING_TESTS
ON_POSTGRES = ("tests/engine", *DATA_LAYERS) if is_full_run() else CHOSEN
POSTGRES_ONLY = CHOSEN if postgres_address() and not is_full_run() else ()


def _test_files(folder: str) -> tuple[str, ...]:
    files = (f"{folder}/{file.name}" for file in (ROOT / folder).glob("test_*.py"))
    return tuple(sorted(files))


# Scenarios of loss and recovery: about half of all, split off so that no single suite
# dominates the run time.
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
    """A group of test files and the settings they run with."""

    name: str
    paths: tuple[str, ...]
    read_only: tuple[str, ...] = ()  # of these paths: collected, but not run
    on_postgres: bool = False
    only_in_test_all: bool = False
    on_bare_machine: bool = False  # only Python and make

    @property
    def is_enabled(self) -> bool:
        """Return whether to run the suite.

        A bare machine is simulated only in CI, where all dependencies are installed.
        """
        if self.only_in_test_all:
            return is_full_run()
        return not self.on_bare_machine or os.environ.get("CI") == "true"


# Tuned for two cores: fault and real-engine tests mostly wait.
MAX_PARALLEL = 3
# Longest first: each worker takes the next suite, so all finish at about the same time.
SUITES: tuple[Suite, ...] = (
    Suite(name="scenarios-lifecycle", paths=LIFECYCLE_SCENARIOS),
    Suite(name="scenarios-recovery", paths=RECOVERY_SCENARIOS),
    Suite(name="sequences", paths=("tests/sequences",)),
    Suite(name="engine", paths=ENGINE),
    Suite(
        name="drivers",
        paths=("tests/drivers", "tests/etcd", "tests/backups"),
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
    Suite(name="discovery", paths=("tests/discovery_services", "tests/discovery")),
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
