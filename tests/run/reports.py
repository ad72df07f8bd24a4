"""The folders that keep the JUnit files, records and summaries of recent runs."""

import re
import shutil
from datetime import UTC, datetime
from pathlib import Path

from tests.run.record import PASSED, append, read_record
from tests.run.suites import ROOT, Suite

REPORTS = ROOT / "test-reports"
KEPT_RUNS = 20  # of each kind


def create_report_folder(kind: str) -> Path:
    """Return a new folder for a run, and delete the oldest of its kind.

    The kind is the tier with its subjects.
    """
    folder = REPORTS / f"{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}-{_file_name(kind)}"
    folder.mkdir(parents=True)
    for old in _folders(kind)[:-KEPT_RUNS]:
        shutil.rmtree(old, ignore_errors=True)
    return folder


def latest_report_folder(kind: str) -> Path | None:
    return max(_folders(kind), default=None)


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


def _folders(kind: str) -> list[Path]:
    return sorted(REPORTS.glob(f"*Z-{_file_name(kind)}"))


def _file_name(kind: str) -> str:
    return re.sub(r"[^\w-]", "_", kind)[:200]
