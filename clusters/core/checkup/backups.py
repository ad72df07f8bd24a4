"""The rules that snapshots are complete, and stored off-site with a panel archive."""

from collections.abc import Callable, Iterator

from clusters.core.advice.finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.checkup.exposure import is_exposed
from clusters.core.checkup.facts import BackupFacts, ClusterFacts
from clusters.core.checkup.results import DAY, ItemCode, Results, Unchecked
from clusters.core.etcd.v2_keys import MIGRATION_ADVICE
from clusters.core.text import Text, say

# Or two snapshot intervals, if that is longer.
MAX_AGE_DAYS = 7
# One is written daily.
MAX_ARCHIVE_AGE_DAYS = 2


def check_backups(facts: ClusterFacts) -> Results:
    backups = facts.backups
    max_age = max(MAX_AGE_DAYS * DAY, 2 * backups.interval_hours * DAY / 24)
    if (backups.newest_verified or 0) > facts.now - max_age:
        return
    evidence, fix = _missing_step(facts, since=facts.now - max_age)
    lines = [evidence]
    if backups.newest_verified:
        lines.append(
            say(
                "The newest verified off-site snapshot is from {date}.",
                date=facts.format_date(backups.newest_verified),
            )
        )
    yield Finding(
        code=ItemCode.NO_OFFSITE_BACKUP,
        severity=Severity.WARNING if _is_expected(facts) else Severity.INFO,
        text=say("No recent backup is verified and stored off-site"),
        evidence=tuple(lines),
        remedies=(fix,),
        subject=(backups.newest_verified,),
    )


def check_v2_keys(facts: ClusterFacts) -> Results:
    if facts.is_managed:  # only discovery stores are started with --enable-v2
        return
    if (usage := facts.evidence.v2) is None:
        yield Unchecked(
            say("No endpoint lists the v2 keys, and a member may serve the v2 API.")
        )
    elif usage.is_found:
        yield Finding(
            code=ItemCode.V2_KEYS,
            severity=Severity.WARNING,
            text=say("Keys of the v2 API are not backed up"),
            evidence=(usage.describe(),),
            remedies=(Remedy(text=MIGRATION_ADVICE),),
        )


def check_panel_archive(facts: ClusterFacts) -> Results:
    return check_archives(facts.backups, facts.now, facts.format_date)


def check_archives(
    backups: BackupFacts, now: float, format_date: Callable[[float], str]
) -> Iterator[Finding]:
    """Warn only once archives have stopped, since `backup-panel` may be in use."""
    newest = backups.newest_archive
    if (newest or 0) > now - MAX_ARCHIVE_AGE_DAYS * DAY:
        return
    evidence = say(
        "No destination outside the panel's disk has an archive of the panel. If its "
        "machine is lost, so are its users, hosts and CAs."
    )
    if newest:
        evidence = say("The newest archive is from {date}.", date=format_date(newest))
    text = say("As an admin, approve an encrypted destination for panel archives.")
    command = "etcdpanel approve-destination NAME --archives"
    if backups.approved_for_archives:
        text, command = say("Check the destinations."), "etcdpanel list-destinations"
    yield Finding(
        code=ItemCode.NO_PANEL_ARCHIVE,
        severity=Severity.WARNING if newest else Severity.INFO,
        text=say("The panel itself has no recent backup"),
        evidence=(evidence,),
        remedies=(
            Remedy(text=text, kind=RemedyKind.LIST_DESTINATIONS, commands=(command,)),
        ),
        subject=(newest,),
    )


def _is_expected(facts: ClusterFacts) -> bool:
    """Return False for a local test cluster, and while the first backup is due."""
    backups = facts.backups
    if backups.newest_verified or backups.failure:
        return True
    is_new = facts.now - facts.created_at < DAY
    has_usable = backups.destinations > len(backups.unusable)
    if is_new and has_usable and backups.interval_hours:
        return False
    return not facts.is_managed or is_exposed(facts)


def _missing_step(facts: ClusterFacts, since: float) -> tuple[Text, Remedy]:
    backups = facts.backups
    if backups.failure:
        cause, advice = backups.failure
        return cause, panel_remedy(facts.name, advice, RemedyKind.SNAPSHOT_CLUSTER)
    if not backups.destinations:
        evidence = say(
            "There is no backup destination outside the panel's disk. Snapshots of "
            "this cluster: {count}.",
            count=backups.snapshots,
        )
        return evidence, Remedy(
            text=say("Add a destination: an S3 bucket, or a folder on another disk."),
            kind=RemedyKind.ADD_DESTINATION,
            commands=("etcdpanel add-destination NAME ADDRESS",),
        )
    if len(backups.unusable) == backups.destinations:
        return backups.unusable[0], Remedy(
            text=say("Repair the destination, or add another one."),
            kind=RemedyKind.ADD_DESTINATION,
            commands=("etcdpanel list-destinations",),
        )
    if (backups.newest_copied or 0) <= since:
        evidence = say(
            "No snapshot taken since {date} has reached an off-site destination.",
            date=facts.format_date(max(since, facts.created_at)),
        )
        text = say("Take a snapshot. If it is not copied, check the destinations.")
        return evidence, panel_remedy(facts.name, text, RemedyKind.SNAPSHOT_CLUSTER)
    evidence = say(
        "The snapshot of {date} is stored off-site, but has not passed a test restore.",
        date=facts.format_date(backups.newest_copied or 0),
    )
    text = say("Verify the newest snapshot. With a schedule, the panel does so daily.")
    return evidence, panel_remedy(facts.name, text, RemedyKind.VERIFY_SNAPSHOT)
