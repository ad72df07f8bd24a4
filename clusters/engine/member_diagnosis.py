"""Why a member is down, by the last lines of its log, stored with the observation.

The log is read when the member's status changes or it was restarted, and at each
observation until a cause is found. After that it is read at most every 30 s, because a
crashing member is observed every few seconds.
"""

from datetime import datetime, timedelta
from typing import Any

from django.utils import timezone

from clusters.core import lost
from clusters.core.diagnosis import LINES_TO_READ, Explanation, evidence, explain
from clusters.core.diagnosis.exits import how_ended
from clusters.core.errors import BackendError
from clusters.core.health import MemberStatus
from clusters.core.observed import InstanceSeen, ObservedCluster, RunState
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text, say, say_count
from clusters.drivers.base import Driver
from clusters.engine.health.threads import network_call
from clusters.models import Member, Observation

READ_AGAIN = timedelta(seconds=30)
# How long a known cause is kept when later reads do not show it.
KNOWN_FOR = timedelta(seconds=60)
_READ_AT = "log_read_at"
_FACTS = ("why", "advice", "cause", "remedy", "evidence", _READ_AT)
_DOWN = (MemberStatus.CRASH_LOOP, MemberStatus.UNREACHABLE)


def of_data(
    spec: ClusterSpec,
    member: MemberSpec,
    seen: ObservedCluster,
    *,
    hands_off: bool,
) -> dict[str, Any]:
    """The same for one whose data is gone or cannot be read."""
    host, volume = seen.hosts[member.host], lost.volume_of(spec, member, seen)
    if not host.facts.usable or (volume is not None and not volume.read_error):
        return {}
    if volume is not None:
        then = lost.starts(hands_off)
        cure = say("{first} {then}", first=volume.advice, then=then)
        return _told(volume.read_error, cure, lost.UNREADABLE)
    instance = host.instances.get(spec.instance(member))
    if instance is not None and instance.state == RunState.RUNNING:
        return _told(lost.going(spec, member), lost.save_now(spec, member), lost.GOING)
    return _told(lost.why_lost(spec, member), lost.REPLACE, lost.CODE)


def _told(why: Text, advice: Text, cause: str) -> dict[str, Any]:
    return {"why": why.as_json(), "advice": advice.as_json(), "cause": cause}


def why_down(
    row: Member, status: MemberStatus, seen: InstanceSeen | None, driver: Driver
) -> dict[str, Any]:
    """What its log adds to the facts of a member that is down; nothing otherwise."""
    if seen is None or (status not in _DOWN and seen.state != RunState.EXITED):
        return {}
    known = _known(row, status, seen)
    if known and _age(known) <= READ_AGAIN:
        return known
    try:
        with network_call():
            lines = driver.log_tail(seen.name, LINES_TO_READ)
    except BackendError:
        return {}
    facts = _facts(status, seen, lines)
    loops = status == MemberStatus.CRASH_LOOP
    if loops and known and not facts["cause"] and _age(known) <= KNOWN_FOR:
        return known  # a member that is just starting has not said it yet
    return facts | {_READ_AT: timezone.now().isoformat()}


def _known(row: Member, status: MemberStatus, seen: InstanceSeen) -> dict[str, Any]:
    """The cause that was read before, when nothing has changed since."""
    before = Observation.objects.filter(member=row, status=status.value).first()
    facts = before.facts if before else {}
    if not (facts.get("cause") and facts.get(_READ_AT)):
        return {}  # it may have been read while the member was just starting
    ran_again = facts.get("started_at") != seen.started_at
    if ran_again and status != MemberStatus.CRASH_LOOP:
        return {}  # what it says now is of another end
    return {name: facts[name] for name in _FACTS if name in facts}


def _age(known: dict[str, Any]) -> timedelta:
    return timezone.now() - datetime.fromisoformat(known[_READ_AT])


def _facts(
    status: MemberStatus, seen: InstanceSeen, lines: tuple[str, ...]
) -> dict[str, Any]:
    found = explain(lines)
    if found and found.is_wait and seen.state != RunState.RUNNING:
        found = None  # one that has ended does not wait
    if found is None and status == MemberStatus.UNREACHABLE:
        return {}
    return {
        "why": _why(status, seen, found).as_json(),
        "advice": found.advice.as_json() if found else None,
        "cause": found.code if found else "",
        "remedy": found.remedy.value if found else "",
        "evidence": list(evidence(lines, found)),
    }


def _why(status: MemberStatus, seen: InstanceSeen, found: Explanation | None) -> Text:
    cause = found.cause if found else NOTHING
    if status == MemberStatus.UNREACHABLE:
        return cause
    how = _end(status, seen)
    return say("{why} {cause}", why=how, cause=cause) if cause else how


def _end(status: MemberStatus, seen: InstanceSeen) -> Text:
    if status == MemberStatus.CRASH_LOOP:
        return say_count(
            seen.restarts,
            "It exited unexpectedly and was restarted {count} time.",
            "It exited unexpectedly and was restarted {count} times.",
        )
    return how_ended(seen)
