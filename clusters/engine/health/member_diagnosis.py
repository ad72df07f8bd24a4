"""Diagnose a down member from its last log lines, for its observation.

The log is read when the member's status changes or it was restarted, and at each
observation until a cause is found. After that it is read at most every 30 s, because a
crashing member is observed every few seconds.
"""

from datetime import datetime, timedelta
from typing import cast

from django.utils import timezone

from clusters.core.errors import BackendError
from clusters.core.health import lost_data
from clusters.core.health.addresses import (
    ADDRESS_CHANGED,
    ADDRESS_NOT_HERE,
    diagnose_changed_address,
    diagnose_lost_address,
    find_new_address,
    lost_address_advice,
)
from clusters.core.health.diagnosis import (
    LINES_TO_READ,
    Explanation,
    explain_log,
    select_evidence,
)
from clusters.core.health.diagnosis.exits import describe_exit
from clusters.core.health.facts import MemberHealthFacts, build_diagnosis
from clusters.core.health.issue import IssueCode
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import FROZEN, MemberStatus
from clusters.core.network.urls import is_loopback
from clusters.core.observed import (
    MemberReport,
    ObservedCluster,
    ObservedInstance,
    RunState,
)
from clusters.core.spec import ANY_ADDRESS, ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text, say, say_count
from clusters.drivers.base import Driver
from clusters.engine.health.threads import network_call
from clusters.engine.hosts.other_homes import runs_in_other_home
from clusters.models import Member, Observation

LOG_READ_INTERVAL = timedelta(seconds=30)
# The time for which a known cause is kept when later reads do not show it.
CAUSE_LIFETIME = timedelta(seconds=60)
_FACTS = ("why", "advice", "cause", "remedy", "evidence", "log_read_at")
_NOT_ABOUT_ADDRESSES = {
    *(FROZEN, PANEL_CUT_OFF, IssueCode.FOREIGN_PROCESS, "disk_full", "port_in_use"),
    *lost_data.DATA_LOSS_CAUSES,
}
_DOWN = (MemberStatus.CRASH_LOOP, MemberStatus.UNREACHABLE)


def diagnose_member_data(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    *,
    is_repair_paused: bool,
) -> MemberHealthFacts:
    """Return facts for a member whose data is gone or unreadable, else nothing."""
    host, volume = (
        observed.hosts[member.host],
        lost_data.find_data_volume(spec, member, observed),
    )
    if not host.facts.usable or (volume is not None and not volume.read_error):
        return {}
    if volume is not None:
        next_step = lost_data.describe_next_start(is_repair_paused)
        advice = say("{first} {then}", first=volume.advice, then=next_step)
        return build_diagnosis(lost_data.DATA_UNREADABLE, volume.read_error, advice)
    instance = host.instances.get(spec.instance(member))
    if instance is not None and instance.state == RunState.RUNNING:
        return build_diagnosis(
            lost_data.DATA_REMOVED,
            lost_data.describe_removed_data(spec, member),
            lost_data.save_snapshot_advice(spec, member),
        )
    return build_diagnosis(
        lost_data.CODE,
        lost_data.describe_lost_data(spec, member),
        lost_data.REPLACE_ADVICE,
    )


def diagnose_member_home(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    report: MemberReport,
    driver: Driver,
) -> MemberHealthFacts:
    """Return facts for a member that answers from another home, else nothing."""
    if not (report.reachable and runs_in_other_home(spec, member, observed, driver)):
        return {}
    return build_diagnosis(
        lost_data.OTHER_HOME, lost_data.OTHER_HOME_TEXT, lost_data.OTHER_HOME_ADVICE
    )


def diagnose_member_address(
    row: Member,
    spec: ClusterSpec,
    observed: ObservedCluster,
    driver: Driver,
    cause: str,
) -> MemberHealthFacts:
    """Return facts for a silent member whose host has another address by now.

    `cause` is the diagnosis so far, which stays if it is specific: the host may have
    both addresses. A bind address may differ on purpose, so it counts only once the
    host lacks it. A running member does not notice that.
    """
    member = spec.member(row.name)
    if not observed.hosts[member.host].facts.usable or cause in _NOT_ABOUT_ADDRESSES:
        return {}
    bound, used = spec.bind_address_of(member), member.published_address
    is_gone = _lacks_address(driver, bound, member.client_port)
    if is_gone or (not used and cause == ADDRESS_NOT_HERE):
        used = bound
    if not used:
        return {}
    checks = Observation.objects.filter(host=row.host)
    address = row.host.advertise_address or (
        checks.values_list("facts__address", flat=True).first() or ""
    )
    new = find_new_address(used, address)
    if is_gone:
        return diagnose_lost_address(member.host, used, new)
    return diagnose_changed_address(member.host, used, new) if new else {}


def _lacks_address(driver: Driver, address: str, port: int) -> bool:
    if address == ANY_ADDRESS or is_loopback(address):
        return False
    try:
        with network_call():
            driver.busy_ports(address, [port])
    except BackendError as error:
        return error.code == ADDRESS_NOT_HERE
    return False


def diagnose_down_member(
    row: Member, status: MemberStatus, instance: ObservedInstance | None, driver: Driver
) -> MemberHealthFacts:
    """Return the facts that a down member's log yields; empty if it is up."""
    if instance is None or (status not in _DOWN and instance.state != RunState.EXITED):
        return {}
    cached = _get_cached_diagnosis(row, status, instance)
    if cached and _age(cached) <= LOG_READ_INTERVAL:
        return cached
    try:
        with network_call():
            lines = driver.log_tail(instance.name, LINES_TO_READ)
    except BackendError:
        return {}
    facts = _diagnose_log(status, instance, lines)
    if facts.get("cause") == ADDRESS_NOT_HERE:
        address = row.published_address or row.bind_address or row.cluster.bind_address
        facts["advice"] = lost_address_advice(row.host.name, address).as_json()
    loops = status == MemberStatus.CRASH_LOOP
    if loops and cached and not facts["cause"] and _age(cached) <= CAUSE_LIFETIME:
        return cached  # a restarting member has not logged it yet
    return facts | {"log_read_at": timezone.now().isoformat()}


def _get_cached_diagnosis(
    row: Member, status: MemberStatus, instance: ObservedInstance
) -> MemberHealthFacts:
    """Return the earlier diagnosis if nothing has changed since."""
    before = Observation.objects.filter(member=row, status=status.value).first()
    facts: MemberHealthFacts = before.member_facts if before else {}
    if facts.get("cause") == ADDRESS_CHANGED or facts.get("lacks_address"):
        return {}  # not from the log, and the address may have changed back
    if not (facts.get("cause") and facts.get("log_read_at")):
        return {}  # it may have been read while the member was just starting
    ran_again = facts.get("started_at") != instance.started_at
    if ran_again and status != MemberStatus.CRASH_LOOP:
        return {}  # the log now describes another exit
    kept = {name: value for name, value in facts.items() if name in _FACTS}
    return cast("MemberHealthFacts", kept)


def _age(cached: MemberHealthFacts) -> timedelta:
    return timezone.now() - datetime.fromisoformat(cached["log_read_at"])


def _diagnose_log(
    status: MemberStatus, instance: ObservedInstance, lines: tuple[str, ...]
) -> MemberHealthFacts:
    found = explain_log(lines)
    if found and found.is_wait and instance.state != RunState.RUNNING:
        found = None  # an exited member is not waiting
    if found is None and status == MemberStatus.UNREACHABLE:
        return {}
    return {
        "why": _format_reason(status, instance, found).as_json(),
        "advice": found.advice.as_json() if found else None,
        "cause": found.code if found else "",
        "remedy": found.remedy.value if found else "",
        "evidence": list(select_evidence(lines, found)),
    }


def _format_reason(
    status: MemberStatus, instance: ObservedInstance, found: Explanation | None
) -> Text:
    cause = found.cause if found else NOTHING
    if status == MemberStatus.UNREACHABLE:
        return cause
    exit_text = _describe_exit(status, instance)
    return say("{why} {cause}", why=exit_text, cause=cause) if cause else exit_text


def _describe_exit(status: MemberStatus, instance: ObservedInstance) -> Text:
    if status == MemberStatus.CRASH_LOOP:
        return say_count(
            instance.restarts,
            "It exited unexpectedly and was restarted {count} time.",
            "It exited unexpectedly and was restarted {count} times.",
        )
    return describe_exit(instance)
