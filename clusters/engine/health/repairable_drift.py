"""Decide whether members that are running need a repair."""

from datetime import timedelta

from django.db.models.functions import Now

from clusters.core.health.drift import find_members_without_restart
from clusters.core.observed import ObservedCluster
from clusters.core.plan.lifecycle import recreatable_members
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say
from clusters.models import Cluster, Observation
from clusters.models.operation import READ_ONLY_KINDS


def describe_repairable_drift(
    cluster: Cluster, spec: ClusterSpec, observed: ObservedCluster, grace: timedelta
) -> Text:
    """Return why they need one, or NOTHING.

    For `grace` after a change, `observed` may still show its intermediate state.
    """
    unrestarted = [m.name for m in find_members_without_restart(spec, observed)]
    outdated = [member.name for member in recreatable_members(spec, observed)]
    if not (unrestarted or outdated):
        return NOTHING
    changes = cluster.operations.exclude(kind__in=READ_ONLY_KINDS)
    if changes.filter(finished_at__range=(Now() - grace, Now())).exists():
        return NOTHING
    if unrestarted:
        names = ", ".join(unrestarted)
        return say("{names} would not start after a reboot.", names=names)
    others = [member.name for member in spec.voters if member.name != outdated[0]]
    checks = Observation.objects.filter(
        member__cluster=cluster, member__name__in=others
    )
    if checks.filter(facts__serves=False).exists():
        return NOTHING
    return say(
        "An unfinished change left {names} with other settings.",
        names=", ".join(outdated),
    )
