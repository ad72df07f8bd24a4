"""Retry failed tests listed in tests/quarantine.py after all suites end.

A test that passes twice in isolation is reported as flaky, and a run tolerates a few.
Any other failure is final, because a race also passes on retry.
"""

from collections.abc import Callable
from pathlib import Path

from tests.quarantine import is_quarantined
from tests.run.process import Result, run_suite

MAX_FLAKY = 3
REQUIRED_PASSES = 2
# More failures than this are not caused by load, so nothing is retried.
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
    """Return whether the test ran and passed; a bare machine may skip it."""
    ran = alone.counts["tests"]
    if not alone.suite.on_bare_machine:
        ran -= alone.counts["skipped"]
    return alone.code == 0 and ran > 0
