"""The rules that snapshots are complete, and stored off-site with a panel archive."""

from dataclasses import replace

from clusters.core.advice.backups import NO_OFFSITE, judge_backups, judge_cluster_drills
from clusters.core.advice.drills import describe_pass
from clusters.core.advice.panel_archive import judge_archives
from clusters.core.checkup.exposure import is_exposed
from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import ItemCode, Passed, Results, Unchecked
from clusters.core.cluster_finding import Finding, Remedy
from clusters.core.etcd.v2_keys import MIGRATION_ADVICE
from clusters.core.text import say


def check_problems(facts: ClusterFacts) -> Results:
    if found := [one for one in judge_backups(facts.backups) if one.label]:
        yield found[0]
    elif not facts.backups.interval_hours:
        yield Unchecked(say("No snapshots are scheduled."))
    elif not facts.backups.newest:
        yield Unchecked(say("No snapshot has been taken yet."))


def check_backups(facts: ClusterFacts) -> Results:
    is_local = facts.is_managed and not is_exposed(facts)
    found = judge_backups(replace(facts.backups, is_local=is_local))
    return (one for one in found if one.code == NO_OFFSITE)


def check_drills(facts: ClusterFacts) -> Results:
    """Yield the most urgent finding, with the other destinations as its evidence."""
    passes = tuple(filter(None, map(describe_pass, facts.backups.drills)))
    if found := judge_cluster_drills(facts.backups):
        evidence = (*(one.summary for one in found[1:]), *passes)
        yield replace(
            found[0], evidence=evidence, subject=tuple(f.subject for f in found)
        )
    elif passes:
        yield Passed(passes)
    else:
        yield Unchecked(say("The first drill has not finished yet."))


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
            text=say("Keys of the v2 API are not backed up"),
            evidence=(usage.describe(),),
            remedies=(Remedy(text=MIGRATION_ADVICE),),
        )


def check_panel_archive(facts: ClusterFacts) -> Results:
    if found := judge_archives(facts.archives, facts.now):
        yield found
