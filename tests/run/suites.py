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
LOCKING_TESTS = (
    "tests/engine/health/test_concurrency.py",
    "tests/engine/operations/test_cancel.py",
    "tests/engine/operations/test_crashes.py",
    "tests/engine/operations/test_failpoints.py",
    "tests/engine/operations/test_leases.py",
    "tests/engine/provisioning/test_leftover_data.py",
    "tests/engine/test_state_machine.py",
)

# Both groups work on both databases. Each run uses PostgreSQL, if available, for one
# and SQLite for the other; a full run uses both for both.
CHOSEN = DATA_LAYERS if seed() % 2 else LOCKING_TESTS
ON_POSTGRES = ("tests/engine", *DATA_LAYERS) if is_full_run() else CHOSEN
POSTGRES_ONLY = CHOSEN if postgres_address() and not is_full_run() else ()


def _test_files(pattern: str) -> tuple[str, ...]:
    return tuple(sorted(str(file.relative_to(ROOT)) for file in ROOT.glob(pattern)))


# The scenarios are split up, so that no single suite dominates the run time.
BACKUP_SCENARIOS = _test_files("tests/scenarios/backups/test_*.py")
MACHINE_SCENARIOS = _test_files("tests/scenarios/machines/test_*.py")
TLS_SCENARIOS = _test_files("tests/scenarios/tls/test_*.py")
ALERT_SCENARIOS = _test_files("tests/scenarios/alerts/test_*.py")
# These run real members, also in the engine's tests.
EXTERNAL = (
    *_test_files("tests/scenarios/external/test_*.py"),
    *_test_files("tests/engine/external/test_*.py"),
    *_test_files("tests/engine/checkup/test_*.py"),
)
LIFECYCLE_SCENARIOS = tuple(
    file
    for file in _test_files("tests/scenarios/**/test_*.py")
    if file not in BACKUP_SCENARIOS + MACHINE_SCENARIOS + TLS_SCENARIOS
    and file not in ALERT_SCENARIOS + EXTERNAL
)
ENGINE = tuple(
    file
    for file in _test_files("tests/engine/**/test_*.py")
    if file not in POSTGRES_ONLY + EXTERNAL
)
FAKE_INCIDENTS = "tests/incidents/test_fake.py"
TOP_LEVEL_TESTS = _test_files("tests/test_*.py")
STATIC_CHECKS = "tests/test_static_checks.py"


@dataclass(frozen=True, kw_only=True)
class Suite:
    """A group of test files and the settings they run with."""

    name: str
    paths: tuple[str, ...]
    read_only: tuple[str, ...] = ()  # of these paths: collected, but not run
    on_postgres: bool = False
    only_in_test_all: bool = False
    on_bare_machine: bool = False  # only Python and make
    beside_machines: bool = False  # it runs no members that could miss an election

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
# This suite runs first and alone, and its failure ends the run.
STATIC = "static"
# This suite takes most of the CPU, so the suites with real members wait for its end.
MACHINES = "machines"
# First the suites that may run beside it, then the others, longest first: each worker
# takes the next suite, so all finish at about the same time.
SUITES: tuple[Suite, ...] = (
    Suite(name=STATIC, paths=(STATIC_CHECKS,)),
    Suite(name=MACHINES, paths=("tests/scenarios/machines",)),
    Suite(name="engine", paths=ENGINE, beside_machines=True),
    Suite(name="incidents-fake", paths=(FAKE_INCIDENTS,), beside_machines=True),
    Suite(name="interfaces", paths=INTERFACES, beside_machines=True),
    Suite(name="postgres", paths=ON_POSTGRES, on_postgres=True, beside_machines=True),
    Suite(
        name="unit",
        paths=(
            "tests/core",
            "tests/pki",
            "tests/notifications",
            *(file for file in TOP_LEVEL_TESTS if file != STATIC_CHECKS),
            *(path for path in DATA_LAYERS if path not in POSTGRES_ONLY),
        ),
        beside_machines=True,
    ),
    Suite(
        name="bare-machine",
        paths=("tests",),
        read_only=(
            "tests/engine",
            FAKE_INCIDENTS,
            "tests/notifications",
            "tests/up",
            "tests/promises",
            *INTERFACES,
            *DATA_LAYERS,
            *TOP_LEVEL_TESTS,
        ),
        on_bare_machine=True,
        beside_machines=True,
    ),
    # Its machines would starve the scenarios beside it.
    Suite(
        name="incidents-real",
        paths=("tests/incidents/test_real.py",),
        only_in_test_all=True,
    ),
    Suite(name="scenarios-backups", paths=BACKUP_SCENARIOS),
    Suite(name="drivers", paths=("tests/drivers", "tests/etcd", "tests/backups")),
    Suite(name="sequences", paths=("tests/sequences",)),
    Suite(name="scenarios-lifecycle", paths=LIFECYCLE_SCENARIOS),
    Suite(name="scenarios-tls", paths=TLS_SCENARIOS),
    Suite(name="production", paths=("tests/production",)),
    Suite(name="compatibility", paths=("tests/promises",)),
    Suite(name="browser", paths=("tests/browser",)),
    Suite(name="faults-panel", paths=("tests/faults/panel",)),
    Suite(name="external", paths=EXTERNAL),
    Suite(name="faults-outside", paths=("tests/faults/outside",)),
    Suite(name="launcher", paths=("tests/up",)),
    Suite(name="scenarios-alerts", paths=ALERT_SCENARIOS),
    Suite(name="clients", paths=("tests/clients",), only_in_test_all=True),
    Suite(name="discovery", paths=("tests/discovery_services", "tests/discovery")),
    Suite(name="soak", paths=("tests/soak",)),
    Suite(name="testbed", paths=("tests/machines",)),
)
