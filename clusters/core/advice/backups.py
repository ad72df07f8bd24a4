"""Judge a cluster's snapshots, change log and copies. Times are Unix timestamps."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from clusters.core.advice import damaged_copies, drills
from clusters.core.advice.damaged_copies import DamagedCopy
from clusters.core.advice.drills import DrillFacts
from clusters.core.backups.storage_warnings import MESSAGES
from clusters.core.clock import DAY, format_date, format_time
from clusters.core.cluster_finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.epochs import PanelState
from clusters.core.health.stopped import IS_STOPPED
from clusters.core.text import NOTHING, Text, join_sentences, say

NO_OFFSITE, FAILED_TEST = "no_offsite_backup", "backup_verification_failed"
SAS_EXPIRING = "sas_expiring"
LABELS = {
    **{code: texts[0] for code, texts in MESSAGES.items()},
    "snapshot_folder_mismatch": say("wrong snapshot folder"),
    "backup_failed": say("backup failed"),
    "backup_overdue": say("backup overdue"),
    "backup_lost": say("backup damaged"),
    FAILED_TEST: say("test restore failed"),
    "change_log_lag": say("change log behind"),
    "change_log_gap": say("change log gap"),
    "change_log_copy": say("copy overdue"),
    "copy_overdue": say("copy overdue"),
    "destination_failing": say("destination failing"),
    SAS_EXPIRING: say("SAS token expiring"),
    "key_copy_newer": say("CA keys not saved"),
    damaged_copies.FAULTY_COPIES: damaged_copies.LABEL,
    **drills.LABELS,
}
_HOUR = 3600
COPY_GRACE = 6 * _HOUR
MAX_LAG_SECONDS = 60
# A scheduled snapshot waits for a running operation, and takes time itself.
_BACKUP_GRACE = _HOUR
_NEW_DESTINATION_GRACE = 300
# Workers take turns at the check, so one with another folder shows up only at times.
FOREIGN_FOLDER_SHOWN = 300
# A panel that may make no changes causes these findings, and refuses these remedies.
_OVERDUE_CODES = {
    "backup_overdue",
    "change_log_copy",
    "change_log_lag",
    "copy_overdue",
    drills.OVERDUE,
}
_REFUSED_KINDS = {
    RemedyKind.DRILL_CLUSTER,
    RemedyKind.REPAIR_DESTINATION,
    RemedyKind.SNAPSHOT_CLUSTER,
    RemedyKind.VERIFY_SNAPSHOT,
}
_CHECK_LINK = Remedy(
    text=say("Check the link to the destination and the panel's worker."),
    kind=RemedyKind.LIST_DESTINATIONS,
    commands=("etcdpanel destination list",),
)


class Event(NamedTuple):
    """When something happened, with the recorded cause, advice and operation."""

    at: float
    why: Text = NOTHING
    advice: Text = NOTHING
    operation: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationFacts:
    """A destination. Its newest `copied` snapshots and its sets go by cluster UUID."""

    name: str
    created_at: float = 0
    is_offsite: bool = True
    failure: Event | None = None
    copied: Mapping[str, float] = field(default_factory=dict)
    late_changes: Collection[str] = ()
    newer_keys: Collection[str] = ()
    damaged: Mapping[str, Sequence[DamagedCopy]] = field(default_factory=dict)
    near_sas_expiry: float | None = None


class Offsite(NamedTuple):
    """When the newest off-site snapshot, and the newest verified one, were taken."""

    copied: float | None = None
    verified: float | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class BackupFacts:
    """What is known about a cluster's backups. Only the check-up needs `offsite`.

    `due_for_copy` is the newest snapshot that is older than COPY_GRACE, and `lost` the
    newest of all if it is damaged and has no copy. The change log is `recorded` up to
    that event. `storage` has the codes that retention recorded. A managed cluster on
    loopback `is_local`. A stopped one `is_saved` if a snapshot has all its data.
    Nothing was due before it was started again, at `resumed_at`.
    """

    name: str
    now: float
    created_at: float
    uuid: str = ""
    interval_hours: int = 0
    newest: float = 0
    due_for_copy: float = 0
    lost: float = 0
    failure: Event | None = None
    failed_test: Event | None = None
    recorded: Event | None = None
    gap: Event | None = None
    foreign_folder: Event | None = None
    storage: Collection[str] = ()
    destinations: Sequence[DestinationFacts] = ()
    drills: Sequence[DrillFacts] = ()
    offsite: Offsite | None = None
    is_local: bool = False
    is_stopped: bool = False
    is_saved: bool = False
    resumed_at: float = 0
    panel: PanelState = field(default_factory=PanelState)


def judge_backups(facts: BackupFacts) -> list[Finding]:
    """Return the findings, causes before their effects."""
    found = [*_storage(facts), *_snapshots(facts), *_change_log(facts)]
    found += (
        one for destination in facts.destinations for one in _copies(facts, destination)
    )
    if facts.offsite:
        failed = next((one for one in found if one.code == "backup_failed"), None)
        found += _offsite(facts, facts.offsite, failed)
    return [advise_takeover(one, facts.panel) for one in found]


def judge_cluster_drills(facts: BackupFacts) -> list[Finding]:
    found = drills.judge_drills(facts.name, facts.drills, facts.now)
    return [advise_takeover(one, facts.panel) for one in found]


def advise_takeover(finding: Finding, panel: PanelState) -> Finding:
    """Make the takeover the first remedy, if the finding cannot end without one."""
    if panel.may_make_changes:
        return finding
    if finding.code in _OVERDUE_CODES:
        remedy = Remedy(text=panel.advice)
        return replace(finding, cause=panel.cause, remedies=(remedy,))
    is_damage = finding.code == damaged_copies.FAULTY_COPIES
    if is_damage or finding.remedies[0].kind in _REFUSED_KINDS:
        remedy = Remedy(text=join_sentences(panel.cause, panel.advice))
        return replace(finding, remedies=(remedy, *finding.remedies))
    return finding


def is_verification_old(taken_at: float, now: float) -> bool:
    """One snapshot a day is verified, and it was taken within the hour before."""
    return now - taken_at > 2 * DAY


def failing_destination(name: str, failure: Event) -> Finding:
    what = say("The backup destination {name} is failing.", name=name)
    return _finding("destination_failing", what, _CHECK_LINK, failure, destination=name)


def expiring_sas(name: str, expiry: float) -> Finding:
    what = say(
        "The SAS token of the destination {name} is not valid after {when} UTC.",
        name=name,
        when=_minute(expiry),
    )
    remedy = Remedy(
        text=say("Create a new token, and change the destination's credentials."),
        kind=RemedyKind.LIST_DESTINATIONS,
        commands=(f"etcdpanel destination set {name} --secret-key-file FILE",),
    )
    return _finding(SAS_EXPIRING, what, remedy, destination=name)


def _finding(
    code: str, what: Text, remedy: Remedy, event: Event | None = None, **more: Any
) -> Finding:
    """Prefer the event's own advice. A dismissal ends when the sentence changes."""
    if event:
        remedy = replace(remedy, text=event.advice or remedy.text)
        more |= {"cause": event.why, "operation": event.operation, "at": event.at}
    more |= {"label": LABELS[code], "subject": (code, *what.params.values())}
    return Finding(code=code, text=what, remedies=(remedy,), **more)


def _storage(facts: BackupFacts) -> Iterator[Finding]:
    if (seen := facts.foreign_folder) and seen.at > facts.now - FOREIGN_FOLDER_SHOWN:
        yield _finding("snapshot_folder_mismatch", seen.why, Remedy(text=seen.advice))
    for code, (_, what, do) in MESSAGES.items():
        if code in facts.storage:
            yield _finding(code, what, Remedy(text=do))


def _snapshots(facts: BackupFacts) -> Iterator[Finding]:
    do = say("Take a snapshot now. If that fails, the operation says why.")
    retry = panel_remedy(facts.name, do, RemedyKind.SNAPSHOT_CLUSTER)
    interval = facts.interval_hours * _HOUR
    # A snapshot's time has whole seconds.
    if (event := facts.failure) and facts.newest < int(event.at):
        what = say("The last snapshot failed at {when} UTC.", when=_minute(event.at))
        yield _finding("backup_failed", what, retry, event)
    due = (facts.newest or facts.created_at) + interval
    is_late = facts.now > max(due, facts.resumed_at) + _BACKUP_GRACE
    if interval and is_late and not facts.is_saved:
        what = say(
            "The snapshot that was due at {when} UTC has not been taken.",
            when=_minute(due),
        )
        yield _finding("backup_overdue", what, retry)
    if event := facts.failed_test:
        when = _minute(event.at)
        what = say("The test restore of a snapshot failed at {when} UTC.", when=when)
        do = say("Take a new snapshot and verify it.")
        remedy = replace(retry, text=do)
        if facts.newest > event.at:
            do = say("Verify the newest snapshot, or dismiss the failure.")
            remedy = panel_remedy(facts.name, do, RemedyKind.VERIFY_SNAPSHOT)
        if facts.lost or facts.newest > event.at:  # its advice is for another case
            event = event._replace(advice=NOTHING)
        yield _finding(FAILED_TEST, what, remedy, event)
    elif facts.lost:
        what = say(
            "The newest snapshot, of {when} UTC, is damaged and has no copy.",
            when=_minute(facts.lost),
        )
        yield _finding("backup_lost", what, retry)


def _change_log(facts: BackupFacts) -> Iterator[Finding]:
    last = None if facts.is_saved else facts.recorded
    if last and max(last.at, facts.resumed_at) < facts.now - MAX_LAG_SECONDS:
        when, do = format_time(last.at), say("Check the panel's worker.")
        if facts.is_stopped:
            do = say("Take a snapshot now. If that fails, the operation says why.")
            last = Event(last.at, IS_STOPPED)
        what = say("Changes after {when} UTC are not in the change log.", when=when)
        yield _finding("change_log_lag", what, Remedy(text=do), last)
    if (gap := facts.gap) and gap.at > facts.now - _HOUR:
        what = say("The change log has a new gap.")
        do = say("If later changes need a new snapshot, the panel takes it.")
        if facts.newest > gap.at:
            do = say("A snapshot has been taken since. The Backups tab shows the gap.")
        yield _finding("change_log_gap", what, Remedy(text=do), gap)


def _copies(facts: BackupFacts, destination: DestinationFacts) -> Iterator[Finding]:
    name = destination.name
    if facts.uuid in destination.newer_keys:
        what = say(
            "The destination {name} has CA keys of this cluster that the panel lacks, "
            "so the file is not updated. The panel's database may be older than the "
            "last CA rotation.",
            name=name,
        )
        do = say(
            "Restore a newer backup of the panel. If you have replaced the CAs since, "
            "delete {uuid}/tls-keys.age at the destination.",
            uuid=facts.uuid,
        )
        yield _finding("key_copy_newer", what, Remedy(text=do))
    if destination.near_sas_expiry and (facts.newest or facts.interval_hours):
        yield expiring_sas(name, destination.near_sas_expiry)
    if destination.failure and (facts.newest or facts.interval_hours):
        yield failing_destination(name, destination.failure)
    # Nothing is copied again while the destination fails.
    known = destination.damaged.get(facts.uuid, ())
    if damaged := [one for one in known if one.is_lost or not destination.failure]:
        yield damaged_copies.judge_damaged_copies(damaged)
    if not destination.failure:
        yield from _late_copies(facts, destination)


def _late_copies(
    facts: BackupFacts, destination: DestinationFacts
) -> Iterator[Finding]:
    name, age = destination.name, facts.now - destination.created_at
    # A slow link or a hung mount raises no error.
    if age > COPY_GRACE and destination.copied.get(facts.uuid, 0) < facts.due_for_copy:
        what = say(
            "The snapshot of {when} UTC has not reached the destination {name}.",
            when=_minute(facts.due_for_copy),
            name=name,
        )
        yield _finding("copy_overdue", what, _CHECK_LINK, destination=name)
    if age > _NEW_DESTINATION_GRACE and facts.uuid in destination.late_changes:
        what = say("The change log has not reached the destination {name}.", name=name)
        yield _finding("change_log_copy", what, _CHECK_LINK)


def _offsite(
    facts: BackupFacts, newest: Offsite, failed: Finding | None
) -> Iterator[Finding]:
    since = facts.now - max(7 * DAY, 2 * facts.interval_hours * _HOUR)
    if facts.is_saved:  # its data is as old as its last snapshots
        since -= facts.now - facts.newest
    if (newest.verified or 0) > since:
        return
    destinations = [one for one in facts.destinations if one.is_offsite]
    failing = [
        failing_destination(p.name, p.failure) for p in destinations if p.failure
    ]
    has_usable = len(destinations) > len(failing)
    what = say("No recent backup is stored off-site")
    why = say(
        "No snapshot taken since {date} has reached an off-site destination.",
        date=format_date(max(since, facts.created_at)),
    )
    do = say("Take a snapshot. If it is not copied, check the destinations.")
    remedy = panel_remedy(facts.name, do, RemedyKind.SNAPSHOT_CLUSTER)
    if newest.copied and newest.copied > since:
        what = say("No recent off-site backup has been verified")
        why = say(
            "The snapshot of {date} is stored off-site, but has not passed a test "
            "restore.",
            date=format_date(newest.copied),
        )
        do = say(
            "Verify the newest snapshot. With a schedule, the panel does so daily."
        )
        remedy = panel_remedy(facts.name, do, RemedyKind.VERIFY_SNAPSHOT)
    if cause := failed or (failing[0] if failing and not has_usable else None):
        why, remedy = cause.summary, cause.remedies[0]
    elif not destinations:
        why = say("There is no backup destination outside the panel's disk.")
        do = say("Add a destination: S3, Azure, or a folder on another disk.")
        command = "etcdpanel destination add NAME ADDRESS"
        remedy = Remedy(text=do, kind=RemedyKind.ADD_DESTINATION, commands=(command,))
    date = format_date(newest.verified or 0)
    last = say("The newest verified off-site snapshot is from {date}.", date=date)
    is_new = facts.now - facts.created_at < DAY
    can_wait = facts.is_local or (is_new and has_usable and facts.interval_hours)
    is_expected = newest.verified or failed or not can_wait
    yield Finding(
        code=NO_OFFSITE,
        severity=Severity.WARNING if is_expected else Severity.INFO,
        text=what,
        evidence=(why, last) if newest.verified else (why,),
        remedies=(remedy,),
        subject=(newest.verified,),
    )


def _minute(moment: float) -> str:
    return format_time(moment).rpartition(":")[0]
