"""Request the /metrics pages of a cluster's members."""

from collections.abc import Callable, Iterator, Mapping, Sequence

from clusters.core.errors import BackendError
from clusters.core.metrics.parsing import Reading, parse_page, without_bump_entry
from clusters.core.metrics.problems import WRONG_URL, ScrapeProblem
from clusters.core.metrics.schedule import Schedule
from clusters.core.metrics.tracking import Attempt, MemberState
from clusters.engine.metrics.targets import DueScrape, Target
from clusters.etcd.connection import Connection

TIMEOUT_SECONDS = 3.0
# A load balancer that chooses at random then misses a member once in about 100 scrapes.
_DIALS_PER_MEMBER = 4
_MAX_SEARCH_SECONDS = 2 * TIMEOUT_SECONDS

_Parser = Callable[[str], Reading | None]


def request_all(
    due: DueScrape,
    states: Mapping[str, MemberState],
    schedule: Schedule,
    now: Callable[[], float],
    parse: _Parser = parse_page,
) -> dict[str, Attempt]:
    """Return an attempt for each member. They are dialed in turn, which costs least."""
    attempts: dict[str, Attempt] = {}
    by_address: dict[str, list[Target]] = {}
    for target in due.targets:
        problem, last = target.obstacle, due.row.problems.get(target.name)
        if not problem and last and states[target.name].is_backing_off(now(), schedule):
            problem = ScrapeProblem(last)
            if problem == ScrapeProblem.MEMBER_DOWN and target.is_answering:
                problem = None
        if problem:
            attempts[target.name] = Attempt(
                now(), problem, target.sizes, was_dialed=False
            )
        else:
            by_address.setdefault(target.address, []).append(target)
    for address, wanted in by_address.items():
        behind = sum(target.address == address for target in due.targets)
        dials = _DIALS_PER_MEMBER * behind if behind > 1 else 1
        attempts.update(_request_at(due.etcd, wanted, dials, now, parse))
    return attempts


def _request_at(
    etcd: Connection,
    targets: Sequence[Target],
    dials: int,
    now: Callable[[], float],
    parse: _Parser,
) -> Iterator[tuple[str, Attempt]]:
    """Dial one address until its members have answered, as through a load balancer."""
    missing, problem = list(targets), ScrapeProblem.OTHER_MEMBER
    deadline = now() + _MAX_SEARCH_SECONDS
    for _ in range(dials):
        outcome = _request(etcd, targets[0], parse)
        if isinstance(outcome, ScrapeProblem):
            problem = outcome
        elif found := [t for t in missing if t.member_id in {0, outcome.member_id}]:
            missing.remove(found[0])
            reading = without_bump_entry(outcome) if found[0].is_restored else outcome
            yield found[0].name, Attempt(now(), reading, found[0].sizes)
        if now() > deadline or not any(target.is_answering for target in missing):
            break
    for target in missing:
        is_cause = target.is_answering or problem in WRONG_URL
        why = problem if is_cause else ScrapeProblem.MEMBER_DOWN
        yield target.name, Attempt(now(), why, target.sizes)


def _request(
    etcd: Connection, target: Target, parse: _Parser
) -> Reading | ScrapeProblem:
    try:
        page = etcd.scrape(target.address, TIMEOUT_SECONDS, target.member_id)
    except BackendError:  # as when the endpoint was removed
        return ScrapeProblem.NO_RESPONSE
    return page.problem or parse(page.text) or ScrapeProblem.NOT_A_MEMBER
