"""The folders that keep the JUnit files, records and summaries of recent runs."""

import hashlib
import re
import shutil
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path

from tests.run import suites
from tests.run.record import PASSED, append, read_record
from tests.run.suites import ROOT, Suite

REPORTS = ROOT / "test-reports"
DIGESTS = "files.sha256"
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
    """Skip a run that was interrupted before any test had passed."""
    return next((one for one in _folders(kind)[::-1] if _has_passed_test(one)), None)


def _has_passed_test(folder: Path) -> bool:
    return any(read_record(file).tests(PASSED) for file in folder.glob("*.record"))


def write_digests(folder: Path, files: Iterable[str]) -> None:
    """Record the contents of the run's test files, as `sha256sum` would."""
    lines = (
        f"{hashlib.sha256((suites.ROOT / file).read_bytes()).hexdigest()}  {file}\n"
        for file in files
    )
    (folder / DIGESTS).write_text("".join(lines))


def record_file(folder: Path, suite: Suite) -> Path:
    return folder / f"{suite.name}.record"


def copy_passed_tests(source: Path, target: Path) -> int:
    """Copy and count the passed tests of files that are the same in both runs."""
    digests = (one / DIGESTS for one in (source, target))
    old, new = (set(f.read_text().splitlines() if f.exists() else ()) for f in digests)
    same, count = {line.partition("  ")[2] for line in old & new}, 0
    for file in source.glob("*.record"):
        tests = read_record(file).tests(PASSED)
        passed = [test for test in tests if test.partition("::")[0] in same]
        append(target / file.name, PASSED, passed)
        count += len(passed)
    return count


def _folders(kind: str) -> list[Path]:
    return sorted(REPORTS.glob(f"*Z-{_file_name(kind)}"))


def _file_name(kind: str) -> str:
    return re.sub(r"[^\w-]", "_", kind)[:200]
