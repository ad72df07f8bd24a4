"""What a snapshot can be restored to, and what stands against it."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from clusters.core.errors import NotFoundError, Problem
from clusters.core.plan.restoring import DAYS_KEPT
from clusters.core.releases import Version
from clusters.core.snapshots import Manifest
from clusters.core.spec import ClusterSpec, Role
from clusters.core.text import say
from clusters.models import Cluster, Host, Snapshot
from clusters.queries.cluster_rows import find_cluster


@dataclass(frozen=True, kw_only=True, slots=True)
class Earlier:
    """What a cluster was before it was restored, or why nothing leads back there."""

    spec: ClusterSpec
    since: datetime | None = None
    problem: Problem | None = None


def cluster_of(row: Snapshot) -> Cluster:
    """The cluster that a snapshot is of; NotFoundError once it was deleted."""
    known = {str(pk) for pk in Cluster.objects.values_list("pk", flat=True)}
    is_there = row.cluster_uuid in known  # which may be no UUID at all
    found = Cluster.objects.filter(pk=row.cluster_uuid).first() if is_there else None
    if found is None:
        text = say("The cluster {name} no longer exists.", name=row.cluster_name)
        if row.manifest.get("uploaded"):
            text = say(
                "This snapshot was uploaded, and is of no cluster of this panel."
            )
        advice = say("Restore the snapshot as a new cluster.")
        raise NotFoundError(text, code="cluster_gone", advice=advice)
    return found


def in_place_problems(cluster: Cluster, row: Snapshot) -> Iterator[Problem]:
    """What stands against a restore of the cluster itself."""
    spec, taken = cluster.to_spec(), Manifest.from_json(row.manifest)
    if any(member.role == Role.LEARNER for member in spec.peers):
        text = say("A member is still joining. Let it join, or remove it, first.")
        yield Problem(field="snapshot", code="member_joining", text=text)
    now, then = Version.parse(spec.version), Version.parse(taken.etcd_version)
    if now and then and then.line > now.line:
        text = say(
            "The snapshot is of etcd {then}. {name} has {now}, which cannot read it.",
            then=taken.etcd_version,
            name=spec.name,
            now=spec.version,
        )
        yield Problem(field="snapshot", code="snapshot_newer", text=text)


def away_problems(cluster: Cluster) -> Iterator[Problem]:
    """All members get other data, so all of their hosts must be there."""
    rows = Host.objects.filter(members__cluster=cluster, observation__isnull=False)
    away = rows.exclude(observation__status="usable").order_by("name").distinct()
    if names := ", ".join(away.values_list("name", flat=True)):
        text = say(
            "No answer from {hosts}, where members are to get this data. Try again "
            "when there is one. Without it, restore a snapshot as a new cluster.",
            hosts=names,
        )
        yield Problem(field="snapshot", code="host_away", text=text)


def earlier_of(cluster: Cluster) -> Earlier:
    """What `undo` leads to."""
    spec = cluster.to_spec()
    if not cluster.earlier:
        text = say("{name} was not restored.", name=cluster.name)
        return Earlier(spec=spec, problem=_no_way("nothing_to_undo", text))
    before = ClusterSpec.from_json(cluster.earlier["spec"])
    since = datetime.fromisoformat(cluster.earlier["since"])
    kept = {old.volume for old in spec.old_data}
    wanted = {before.volume(member) for member in before.voters}
    problem = None
    if not wanted <= kept:
        text = say("The data that {name} had before is removed.", name=cluster.name)
        problem = _no_way("old_data_gone", text)
    elif _places(before) != _places(spec):
        text = say("{name} has other members since.", name=cluster.name)
        problem = _no_way("members_changed", text)
    elif _line(before) != _line(spec):
        text = say("{name} has another release since.", name=cluster.name)
        problem = _no_way("version_changed", text)
    return Earlier(spec=before, since=since, problem=problem)


@dataclass(frozen=True, kw_only=True, slots=True)
class EarlierView:
    """What a cluster held before a restore; `since` is when that was."""

    since: datetime
    kept_until: datetime


def earlier_data(name: str) -> EarlierView | None:
    """Where a person can return to; None when there is nothing."""
    earlier = earlier_of(find_cluster(name))
    if earlier.problem is not None or earlier.since is None:
        return None
    until = earlier.since + timedelta(days=DAYS_KEPT)
    return EarlierView(since=earlier.since, kept_until=until)


def _no_way(code: str, text: Any) -> Problem:
    return Problem(field="name", code=code, text=text)


def _places(spec: ClusterSpec) -> set[tuple[str, str]]:
    return {(member.name, member.host) for member in spec.peers}


def _line(spec: ClusterSpec) -> tuple[int, int] | None:
    version = Version.parse(spec.version)
    return version.line if version else None
