"""What the panel does to a cluster by itself, as long as nobody has paused it."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from django.db import IntegrityError, transaction
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.health import MemberStatus
from clusters.core.member_rules import Seen, in_turns
from clusters.core.replaceable import replace_problems
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.engine.held_data import has_formed
from clusters.models import Cluster, Event, Observation, Operation
from clusters.models.event import Line
from clusters.models.operation import ACTIVE, COPYING, Kind, Via

REPLACE_PAUSE = timedelta(hours=1)
CLEAN_UP_PAUSE = timedelta(hours=1)


def begin(
    cluster: Cluster, kind: Kind, request: Mapping[str, Any], *why: Line, **told: Any
) -> bool:
    """Start an operation of the panel's own; False when somebody else was faster."""
    try:
        with transaction.atomic():
            if _is_left_to_people(cluster):
                return False
            operation = Operation.open_for(
                cluster, kind, request, actor_name="etcdpanel", via=Via.PANEL, **told
            )
            Event.first(operation, *why)
    except IntegrityError:  # somebody changes the cluster just now
        _end_own_snapshot(cluster)
        return False
    return True


def _end_own_snapshot(cluster: Cluster) -> None:
    """What the panel wants to mend does not wait for a copy that it can take later."""
    running = Operation.objects.filter(
        cluster=cluster,
        kind__in=COPYING,
        via=Via.PANEL,
        state__in=ACTIVE,
        cancel_requested_at=None,
    )
    running.update(
        cancel_requested_at=Now(), cancel_actor="etcdpanel", next_run_at=Now()
    )


def replace_lost(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Replace a member that was lost for as long as the cluster says, if it says so.

    Never one that is only silent, and nobody while the others have no quorum.
    """
    if cluster.replace_after is None or not has_formed(cluster):
        return False
    if _was_begun(cluster, Kind.REPLACE, REPLACE_PAUSE):
        return False
    looks = Observation.objects.filter(member__cluster=cluster).select_related("member")
    waited = timedelta(minutes=cluster.replace_after)
    lost = looks.filter(
        status=MemberStatus.LOST, since__lte=Now() - waited, member__counts=True
    )
    row = lost.order_by("member__ordinal").first()
    if row is None or row.member is None:
        return False
    name = row.member.name
    serving = {
        look.member.name for look in looks if look.member and look.facts.get("serves")
    }
    if any(replace_problems(spec, spec.member(name), serving, is_lost=True)):
        return False
    text = say("{name} has been lost for too long.", name=name)
    request = {"name": cluster.name, "member": name, "accept": []}
    why = Line(code="replacement_needed", text=text)
    return begin(cluster, Kind.REPLACE, request, why)


def free_space(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Make room in the database every so many days, if the cluster says so and is well.

    Somebody who did it by hand has done it for now.
    """
    days = cluster.free_space_days
    if days is None or cluster.created_at > timezone.now() - timedelta(days=days):
        return False
    if _was_begun(cluster, Kind.FREE_SPACE, timedelta(days=days)):
        return False
    looks = Observation.objects.filter(member__cluster=cluster).select_related("member")
    facts = {look.member.name: look.facts for look in looks if look.member}
    serving = [m.name for m in spec.peers if facts.get(m.name, {}).get("serves")]
    if len(serving) < len(spec.peers):
        return False
    leader = next((name for name in serving if facts[name].get("is_leader")), "")
    members = in_turns(spec, Seen(running=frozenset(serving), leader=leader))
    text = say(
        "Compaction and defragmentation are scheduled every {days} days.", days=days
    )
    why = Line(code="free_space_due", text=text)
    return begin(cluster, Kind.FREE_SPACE, {"members": members}, why)


def remove_old_data(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Remove what members have left, once it was kept for its days. A host that is away
    is asked when it is back."""
    now = timezone.now()
    due = [
        data
        for data in spec.old_data
        if data.since
        and now - datetime.fromisoformat(data.since) > timedelta(days=data.days)
    ]
    old = [data.volume for data in due if _is_there(data.host)]
    if not old or _was_begun(cluster, Kind.CLEAN_UP, CLEAN_UP_PAUSE):
        return False
    text = say(
        "The retention period of old data has ended: {names}", names=", ".join(old)
    )
    why = Line(code="clean_up_needed", text=text)
    return begin(cluster, Kind.CLEAN_UP, {"volumes": old}, why)


def _is_there(host: str) -> bool:
    looks = Observation.objects.filter(host__name=host)
    return not looks.exclude(status="usable").exists()


def _was_begun(cluster: Cluster, kind: Kind, pause: timedelta) -> bool:
    """One that did not help, or failed, is not repeated immediately."""
    earlier = Operation.objects.filter(cluster=cluster, kind=kind)
    return earlier.filter(created_at__gt=Now() - pause).exists()


def _is_left_to_people(cluster: Cluster) -> bool:
    """Whether automatic repair was paused since the observation began."""
    rows = Cluster.objects.select_for_update().filter(pk=cluster.pk)
    return any(row.hands_off for row in rows)
