"""Retries the failed tests that tests/quarantine.py names, after all suites have ended.

One that passes twice alone is reported as unsteady. A run accepts a few of them. Any
other failure is final: passing on retry is also what a race looks like.
"""

from collections.abc import Callable
from pathlib import Path

from tests.quarantine import is_quarantined
from tests.run.process import Result, run_suite

MAX_FLAKY = 3
REQUIRED_PASSES = 2
# With more failures than that the run has failed, and it is no question of load.
MAX_FAILURES_TO_RETRY = 10


def retry_quarantined(
    results: list[Result], folder: Path, run: Callable[..., Result] = run_suite
) -> None:
    """Run each quarantined test alone, each time in a new process and home."""
    broken = [(result, test) for result in results for test in result.broken]
    if len(broken) > MAX_FAILURES_TO_RETRY:
        return
    for number, (result, test) in enumerate(broken):
        if not is_quarantined(test):
            continue
        homes = [
            folder / f"alone-{number}-{attempt}" for attempt in range(REQUIRED_PASSES)
        ]
        if all(_passes(run(result.suite, home, test)) for home in homes):
            result.flaky.append(test)


def _passes(alone: Result) -> bool:
    """It was there, it ran, and nothing went wrong. On a bare machine, who says what is
    missing has done all there is to do."""
    ran = alone.counts["tests"]
    if not alone.suite.on_bare_machine:
        ran -= alone.counts["skipped"]
    return alone.code == 0 and ran > 0
