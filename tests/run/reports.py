"""The folders that keep the JUnit files, records and summaries of recent runs."""

import shutil
from datetime import UTC, datetime
from pathlib import Path

from tests.run.record import PASSED, append, read_record
from tests.run.suites import ROOT, Suite
from tests.tiers import Tier

REPORTS = ROOT / "test-reports"
KEPT_RUNS = 20  # of each tier


def create_report_folder(tier: Tier) -> Path:
    """Return a new folder for this run, and delete those of the tier's oldest runs."""
    folder = REPORTS / f"{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}-{tier}"
    folder.mkdir(parents=True)
    for old in _folders(tier)[:-KEPT_RUNS]:
        shutil.rmtree(old, ignore_errors=True)
    return folder


def latest_report_folder(tier: Tier) -> Path | None:
    return max(_folders(tier), default=None)


def record_file(folder: Path, suite: Suite) -> Path:
    return folder / f"{suite.name}.record"


def copy_passed_tests(source: Path, target: Path) -> int:
    """Record the tests that passed in one run as passed in another; count them."""
    count = 0
    for file in source.glob("*.record"):
        passed = read_record(file).tests(PASSED)
        append(target / file.name, PASSED, passed)
        count += len(passed)
    return count


def _folders(tier: Tier) -> list[Path]:
    return sorted(REPORTS.glob(f"*Z-{tier}"))
