"""Configure automatic repair and maintenance of a cluster."""

from collections.abc import Iterator, Mapping
from typing import Any

from django.db import transaction
from django.db.models import F

from clusters.actions.audit import subjects
from clusters.actions.lookup import find_cluster, require_generation
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.actions.tls.delivery import request_delivery
from clusters.actions.tls.server_names import validate_server_names
from clusters.core.errors import Problem, SpecError
from clusters.core.maintenance import MAX_FREE_SPACE_DAYS, MAX_REPLACE_AFTER_MINUTES
from clusters.core.text import say
from clusters.models import Cluster
from clusters.queries.advisory import report_advisory
from clusters.queries.waiting_rollouts import rollout_notes


def set_repair_paused(
    actor: Actor, name: str, *, hands_off: bool, generation: int | None = None
) -> Cluster:
    """Pause or resume automatic repair and maintenance."""
    return change_cluster(actor, name, {"hands_off": hands_off}, generation)


@atomic_action("cluster.change", Policy.CHANGE_MANAGED_CLUSTER, subjects.cluster)
def change_cluster(
    actor: Actor, name: str, changes: Mapping[str, Any], generation: int | None = None
) -> Cluster:
    """Change a cluster's automation settings or extra server names.

    `hands_off` pauses automatic repair. `replace_after` is the minutes until a lost
    member is replaced, `free_space_days` the days between runs that free database
    space. None means never. `server_names` replaces the extra server names.
    """
    if problems := tuple(_validate_changes(changes)):
        raise SpecError(problems)
    cluster = find_cluster(name)
    require_generation(cluster, generation)
    rows = Cluster.objects.filter(pk=cluster.pk, generation=cluster.generation)
    names = cluster.server_names
    if "server_names" in changes:
        names = validate_server_names(cluster, changes["server_names"])
        changes = {**changes, "server_names": names}
    with transaction.atomic():
        if not rows.update(**changes, generation=F("generation") + 1):
            require_generation(find_cluster(name), cluster.generation)
        if names != cluster.server_names:
            request_delivery(cluster)
            report_advisory(rollout_notes(name))
    cluster.refresh_from_db()
    return cluster


def _validate_changes(changes: Mapping[str, Any]) -> Iterator[Problem]:
    minutes, days = changes.get("replace_after"), changes.get("free_space_days")
    if minutes is not None and not 1 <= minutes <= MAX_REPLACE_AFTER_MINUTES:
        text = say("Choose from 1 to {most} minutes.", most=MAX_REPLACE_AFTER_MINUTES)
        yield Problem(field="replace_after", code="minutes_invalid", text=text)
    if days is not None and not 1 <= days <= MAX_FREE_SPACE_DAYS:
        text = say("Choose from 1 to {most} days.", most=MAX_FREE_SPACE_DAYS)
        yield Problem(field="free_space_days", code="days_invalid", text=text)
