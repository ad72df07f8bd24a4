"""Rules about the members' releases and their number."""

from collections import defaultdict

from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import (
    BEHIND_PROXY,
    CHANGING,
    NO_ANSWER,
    ItemCode,
    Results,
    Unchecked,
)
from clusters.core.cluster_finding import Finding, Remedy, RemedyKind, Severity
from clusters.core.etcd.releases import (
    MINOR_RELEASES,
    Advisory,
    Version,
    get_advisories,
    get_data_loss_bugs,
)
from clusters.core.etcd.topology import failures_survived, quorum
from clusters.core.reconfiguration.wal_replay import advise_replacement, describe_marked
from clusters.core.text import Text, say

SUPPORT_ADVISORIES = frozenset({"release_end_of_life", "release_below_security_floor"})
_VERSIONING = "https://etcd.io/docs/v3.6/op-guide/versioning/"
_OLDEST_KNOWN = min(MINOR_RELEASES)
_MAX_MANAGED_SIZE = 7


def check_data_loss(facts: ClusterFacts) -> Results:
    versions = _versions(facts)
    found = {v: advisories for v in versions if (advisories := get_data_loss_bugs(v))}
    if found:
        is_corrupting = any(a.must_accept for each in found.values() for a in each)
        title = say("etcd {version} has known data-loss bugs", version=str(min(found)))
        severity = Severity.CRITICAL if is_corrupting else Severity.WARNING
        yield _release_item(ItemCode.RELEASE_DATA_LOSS, facts, severity, title, found)
    if unknown := [v for v in versions if v.major_minor not in MINOR_RELEASES]:
        yield _unknown_release(unknown[0])
    elif not versions:
        yield Unchecked(NO_ANSWER)
    elif not facts.is_managed:
        yield from _unseen_members(facts)


def check_support(facts: ClusterFacts) -> Results:
    versions = _versions(facts)
    found = {v: advisories for v in versions if (advisories := _support_problems(v))}
    if found:
        oldest = min(found)
        title = say("etcd {version} lacks security fixes", version=str(oldest))
        if found[oldest][0].code == "release_end_of_life":
            title = say("etcd {version} is past its end of life", version=str(oldest))
        yield _release_item(
            ItemCode.RELEASE_UNSUPPORTED, facts, Severity.WARNING, title, found
        )
    if not versions:
        yield Unchecked(NO_ANSWER)
    elif versions[-1].major_minor > max(MINOR_RELEASES):
        yield _unknown_release(versions[-1])
    elif not facts.is_managed:
        yield from _unseen_members(facts)


def check_mixed_versions(facts: ClusterFacts) -> Results:
    if facts.is_changing:
        yield Unchecked(CHANGING)
        return
    names = defaultdict(list)
    for member in facts.members:
        names[member.version].append(member.name)
    names.pop("", None)
    if len(names) > 1:
        minors = {tuple(version.split(".")[:2]) for version in names}
        text = say("Run the same release on all members.")
        external = Remedy(text=say("Upgrade the older members, one at a time."))
        yield Finding(
            code=ItemCode.MIXED_VERSIONS,
            severity=Severity.WARNING if len(minors) > 1 else Severity.INFO,
            text=say("The members run {count} different versions", count=len(names)),
            evidence=tuple(
                say("etcd {version}: {names}.", version=version, names=", ".join(each))
                for version, each in sorted(names.items())
            ),
            remedies=facts.remedies(external, text, RemedyKind.UPGRADE_CLUSTER),
            subject=tuple(names),
        )
    if not names:
        yield Unchecked(NO_ANSWER)
    else:
        yield from _unseen_members(facts)


def _unseen_members(facts: ClusterFacts) -> Results:
    """Yield why the versions of some members are unknown, if they are."""
    if facts.is_behind_proxy:
        yield Unchecked(BEHIND_PROXY)
    elif silent := [member.name for member in facts.members if not member.version]:
        yield Unchecked(
            say("The version of {names} is unknown.", names=", ".join(silent))
        )


def check_marks(facts: ClusterFacts) -> Results:
    names = facts.marked_removed
    do = say(
        "Before an upgrade to 3.6, remove each of them and add it again with an empty "
        "data directory, one at a time. Keep at least 3 members."
    )
    if facts.is_managed:
        do = advise_replacement(facts.name, facts.size, names)
    yield Finding(
        code=ItemCode.MARKED_REMOVED,
        severity=Severity.WARNING,
        text=say("etcd 3.6 would expel members"),
        evidence=(describe_marked(names),),
        remedies=(Remedy(text=do),),
        subject=names,
    )


def check_placement(facts: ClusterFacts) -> Results:
    if facts.is_changing:
        yield Unchecked(CHANGING)
    elif facts.placement and facts.placement.finding:
        yield facts.placement.finding


def check_size(facts: ClusterFacts) -> Results:
    if facts.is_behind_proxy:
        yield Unchecked(BEHIND_PROXY)
        return
    if facts.is_changing or not facts.size:
        yield Unchecked(CHANGING if facts.is_changing else NO_ANSWER)
        return
    if facts.size % 2:
        return
    evidence = say(
        "The quorum is {quorum} of {size} voters, so the fault tolerance is {count}: "
        "the same as with one voter less.",
        quorum=quorum(facts.size),
        size=facts.size,
        count=failures_survived(facts.size),
    )
    text = say("Add or remove one member.")
    do = say(
        "Add or remove one member with the tool that installed the cluster, or with "
        "`etcdctl member add` or `etcdctl member remove`."
    )
    size = str(min(facts.size + 1, _MAX_MANAGED_SIZE))
    yield Finding(
        code=ItemCode.EVEN_SIZE,
        severity=Severity.INFO if failures_survived(facts.size) else Severity.WARNING,
        text=say("The cluster has an even number of voters"),
        evidence=(evidence,),
        remedies=facts.remedies(Remedy(text=do), text, RemedyKind.RESIZE_CLUSTER, size),
        subject=(facts.size,),
    )


def _versions(facts: ClusterFacts) -> list[Version]:
    """Return the versions in use, oldest first; the stored one if none is reported."""
    texts = {member.version for member in facts.members} - {""} or {facts.version}
    releases = (Version.parse(text.partition("-")[0]) for text in texts)
    return sorted(set(filter(None, releases)))


def _support_problems(version: Version) -> list[Advisory]:
    if version.major_minor >= _OLDEST_KNOWN:
        return [a for a in get_advisories(version) if a.code in SUPPORT_ADVISORIES]
    text = say(
        "etcd {line} receives no fixes, not even for data loss or security.",
        line=f"{version.major}.{version.minor}",
    )
    code = "release_end_of_life"
    return [
        Advisory(code=code, first=version, last=version, text=text, source=_VERSIONING)
    ]


def _unknown_release(version: Version) -> Unchecked:
    return Unchecked(
        say(
            "The panel has no advisories for etcd {version}.", version=str(version)
        ).or_standalone(say("This version of etcdpanel does not know etcd {version}."))
    )


def _release_item(
    code: ItemCode,
    facts: ClusterFacts,
    severity: Severity,
    title: Text,
    found: dict[Version, list[Advisory]],
) -> Finding:
    advisories = {str(a.text): a for each in found.values() for a in each}.values()
    target = str(_next_release(min(found)))
    do = say(
        "Take a snapshot, then upgrade the members to {version}, one at a time. Never "
        "skip a minor version.",
        version=target,
    )
    managed = say("Upgrade the cluster. The panel proposes the next version.")
    return Finding(
        code=code,
        severity=severity,
        text=title,
        evidence=tuple(advisory.text for advisory in advisories),
        remedies=facts.remedies(Remedy(text=do), managed, RemedyKind.UPGRADE_CLUSTER),
        subject=tuple(found),
        sources=tuple(dict.fromkeys(advisory.source for advisory in advisories)),
    )


def _next_release(version: Version) -> Version | str:
    """Return the newest patch of a supported minor version, else the next minor."""
    own = MINOR_RELEASES.get(version.major_minor)
    if own and not own.end_of_life:
        return own.newest
    following = MINOR_RELEASES.get((version.major, version.minor + 1))
    return following.newest if following else f"{version.major}.{version.minor + 1}"
