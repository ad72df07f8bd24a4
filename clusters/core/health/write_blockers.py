"""Detection of obsolete alarms, and explanations of what blocks writes."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from clusters.core.etcd.options import DEFAULT_MAX_REQUEST_BYTES, GIB
from clusters.core.health.space import find_fullest_member, get_quota
from clusters.core.observed import MemberReport
from clusters.core.outcome import Failed
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say

WRITES_BLOCKED = "writes_blocked"
NOSPACE, CORRUPT = "NOSPACE", "CORRUPT"
# etcd raises NOSPACE when a request does not fit, so a full database is often just
# below its quota.
_HEADROOM = DEFAULT_MAX_REQUEST_BYTES
# The limit of the headroom under very small quotas.
_HEADROOM_SHARE = 0.1
_MAX_QUOTA = 8 * GIB  # as etcd recommends

Reports = Mapping[str, MemberReport]


class Alarm(NamedTuple):
    """An entry of etcd's alarm list. The ID is 0 if etcd does not name the member."""

    kind: str
    member_id: int


def has_headroom(spec: ClusterSpec, reports: Reports) -> bool:
    """Return whether a large request fits below the quota on every member."""
    return not any(is_full(r.db_size, get_quota(spec, r)) for r in reports.values())


def is_full(size: int, quota: float) -> bool:
    """Return whether a large request would exceed the quota."""
    return size + min(_HEADROOM, quota * _HEADROOM_SHARE) > quota


def obsolete_alarms(
    spec: ClusterSpec,
    reports: Reports,
    alarms: Collection[Alarm],
    *,
    hashes_match: bool,
) -> frozenset[Alarm]:
    """Return the alarms that can be disarmed safely.

    Snapshots and removed members leave alarms for IDs that are not members. etcd 3.5
    reports real corruption with the ID 0, so that alarm needs matching hashes.
    """
    members = {m.id for report in reports.values() for m in report.members}

    def is_obsolete(alarm: Alarm) -> bool:
        if alarm == Alarm(CORRUPT, 0):
            return hashes_match
        if members and alarm.member_id not in members:
            return True
        return alarm.kind == NOSPACE and has_headroom(spec, reports)

    return frozenset(filter(is_obsolete, alarms))


def write_blocker(
    spec: ClusterSpec,
    reports: Reports,
    alarms: Collection[Alarm],
    *,
    is_defragmented: bool,
) -> Failed | None:
    """Return the failure for active alarms or an exceeded quota, if any."""
    if corrupt := {alarm.member_id for alarm in alarms if alarm.kind == CORRUPT}:
        return _corruption_failure(spec, reports, corrupt)
    largest = find_fullest_member(spec, reports)
    if largest and (alarms or largest.db_size >= get_quota(spec, largest)):
        return _no_space_failure(spec, largest, is_defragmented=is_defragmented)
    return None


def needs_credentials(
    spec: ClusterSpec, kinds: Collection[str], reason: Text
) -> Failed:
    """Return the failure for alarms that the panel may not list or disarm."""
    return Failed(
        code=WRITES_BLOCKED,
        why=say(
            "Writes are blocked by an alarm ({alarms}) that the panel cannot disarm. "
            "{why}",
            alarms=", ".join(sorted(kinds)),
            why=reason,
        ),
        advice=say(
            "Set the credentials of a root user (etcdpanel auth set-credentials "
            "{name}), then clear the alarms (etcdpanel cluster clear-alarms {name}). "
            "After a restore, users and passwords are those of the snapshot.",
            name=spec.name,
        ),
    )


def write_failed(spec: ClusterSpec, reason: Text) -> Failed:
    """Return the failure for any cause other than an alarm or the quota."""
    return Failed(
        code=WRITES_BLOCKED,
        why=say("The cluster did not accept a test write: {why}", why=reason),
        advice=_refer_to_next_step(spec),
    )


def _refer_to_next_step(spec: ClusterSpec) -> Text:
    return say(
        "Follow the next step on the cluster's page, or in etcdpanel cluster show "
        "{name}.",
        name=spec.name,
    )


def _corruption_failure(
    spec: ClusterSpec, reports: Reports, ids: Collection[int]
) -> Failed:
    listed = (member for report in reports.values() for member in report.members)
    names = sorted({member.name for member in listed if member.id in ids})
    if not names:
        return Failed(
            code=WRITES_BLOCKED,
            why=say(
                "Writes are blocked by a CORRUPT alarm that names no member, and the "
                "panel could not confirm that all members have the same data."
            ),
            advice=say(
                "Start all members and take a snapshot (etcdpanel snapshot save "
                "{name}), which compares their data. Replace the member that differs, "
                "then clear the alarms.",
                name=spec.name,
            ),
        )
    advice = say(
        "Replace the member (etcdpanel member replace {name} {member} --accept "
        "member_not_lost), which also disarms its alarm.",
        name=spec.name,
        member=names[0],
    )
    if spec.size == 1:
        advice = say(
            "Restore a snapshot (etcdpanel cluster restore {name} --in-place).",
            name=spec.name,
        )
    reason = say(
        "Writes are blocked by a CORRUPT alarm on {names}.", names=", ".join(names)
    )
    return Failed(code=WRITES_BLOCKED, why=reason, advice=advice)


def _no_space_failure(
    spec: ClusterSpec, report: MemberReport, *, is_defragmented: bool
) -> Failed:
    quota = int(get_quota(spec, report))
    sizes = {
        "used": format_in_unit(report.db_size, quota),
        "quota": format_in_unit(quota, quota),
        "unit": get_unit_name(quota),
    }
    if is_defragmented:
        return Failed(
            code=WRITES_BLOCKED,
            why=say(
                "Nothing to reclaim: after compaction and defragmentation the database "
                "still uses {used} of {quota} {unit}, so writes stay blocked "
                "(NOSPACE).",
                **sizes,
            ),
            advice=_refer_to_next_step(spec),
        )
    return Failed(
        code=WRITES_BLOCKED,
        why=say(
            "Writes are blocked (NOSPACE): the database uses {used} {unit} of its "
            "quota of {quota} {unit}.",
            **sizes,
        ),
        advice=_refer_to_next_step(spec),
    )


def larger_quota(size: int, quota: int) -> int | None:
    """Double the quota until the database fills at most two thirds, up to 8 GiB."""
    proposed = 2 * quota
    while 3 * size > 2 * proposed:
        proposed *= 2
    proposed = min(proposed, _MAX_QUOTA)
    return proposed if proposed > quota and not is_full(size, proposed) else None
