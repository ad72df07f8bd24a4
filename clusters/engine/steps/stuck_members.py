"""Record why members do not serve while a step still waits for them."""

from collections.abc import Mapping
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.health.diagnosis import LINES_TO_READ, explain_log
from clusters.core.observed import MemberReport
from clusters.core.operations.observations import build_problem
from clusters.core.text import say
from clusters.engine.job import Job

# Members usually serve sooner. Their logs are read at most this often.
DIAGNOSIS_SECONDS = 5.0


def record_stuck_members(job: Job, waiting: Mapping[str, MemberReport]) -> None:
    """Diagnose the awaited members, and forget the problems of all others."""
    if job.waited - job.observed.get("diagnosed_at", 0.0) < DIAGNOSIS_SECONDS:
        known = job.observed.get("problems", {})
        job.record({"problems": {n: known[n] for n in waiting if n in known}})
        return
    found = {name: _diagnose(job, name, report) for name, report in waiting.items()}
    problems = {name: problem for name, problem in found.items() if problem}
    job.record({"problems": problems, "diagnosed_at": job.waited})


def _diagnose(job: Job, name: str, report: MemberReport) -> dict[str, Any] | None:
    member = job.spec.member(name)
    driver = job.backends.drivers[member.host]
    try:
        found = explain_log(driver.log_tail(job.spec.instance(member), LINES_TO_READ))
    except BackendError as error:
        return build_problem(error.text, error.advice)
    if found and found.code == "discovery_waiting":
        return None  # it has registered, and the rows show whom it waits for
    if found:
        return build_problem(found.cause, found.advice)
    if report.reachable:
        return build_problem(
            say("It answers, but does not serve yet. Its log shows no known cause.")
        )
    return build_problem(say("It does not answer. Its log shows no known cause."))
