"""Restart the members of clusters whose revoked certificates may still be connected.

A revocation only asks for this, so that it never waits. Like any request of a user, the
restart ignores the maintenance window.
"""

import logging
from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from clusters.actions.audit.refusals import defer_refusals
from clusters.actions.members.changes import change_members
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor, get_active_operation
from clusters.core.auth.clients import join_names
from clusters.core.errors import PanelError
from clusters.core.text import say
from clusters.core.tls.revocation import RESTART_FOR, Connections
from clusters.models import ClientCertificate, Cluster, Event, Observation, Operation
from clusters.models.event import LogLine
from clusters.models.guards.panel_state import may_make_changes
from clusters.models.operation import Via
from clusters.models.tls.revocations import still_connected
from clusters.queries.members.revocation_restart import RESTART, find_restart_obstacle
from clusters.queries.tls.delivery import pending_members

log = logging.getLogger(__name__)

# Revocations that follow each other within this time share one restart, ...
QUIET_PERIOD = timedelta(seconds=5)
# ... for which the first of them waits no longer than this.
MAX_DELAY = timedelta(seconds=60)


def start_revocation_restarts() -> None:
    """Start each restart that is due and safe. The others wait for a later call."""
    waiting = ClientCertificate.objects.filter(connections=Connections.CLOSING)
    ids = set(waiting.values_list("authority__cluster", flat=True))
    for cluster in Cluster.objects.filter(pk__in=ids, taken_over_by="") if ids else ():
        try:
            if _is_ready(cluster):
                _restart(cluster)
        except PanelError as error:
            log.info("The restart of %s did not start: %s", cluster.name, error)


def _is_ready(cluster: Cluster) -> bool:
    running = get_active_operation(cluster.name)
    if running and not (running.is_preemptible and running.rules.is_read_only):
        return False
    return (
        _has_settled(cluster)
        and not pending_members(cluster)
        and may_make_changes()
        and not Observation.outdated(cluster)
        and not find_restart_obstacle(cluster)
    )


def _has_settled(cluster: Cluster) -> bool:
    """Return whether a restart is asked for, and no more revocations seem to follow."""
    rows = still_connected(cluster.pk).filter(connections=Connections.CLOSING)
    now, times = timezone.now(), rows.values_list("revoked_at", flat=True)
    ages = [abs(now - at) for at in times if at]  # the clock may have been set back
    return bool(ages) and (min(ages) >= QUIET_PERIOD or max(ages) >= MAX_DELAY)


def _restart(cluster: Cluster) -> None:
    refresh_observation(cluster.name)  # in a transaction, the action skips this
    with defer_refusals(), transaction.atomic():
        # Read first: the check then vouches for the delivery of all of these.
        names = dict(still_connected(cluster.pk).values_list("serial", "name"))
        if not _is_ready(cluster):
            return
        actor = Actor(user=None, via=Via.PANEL)
        operation = change_members(actor, cluster.name, RESTART)
        text = say(
            "The restart ends the open connections of revoked certificates: {names}",
            names=join_names(sorted(set(names.values()))),
        )
        last = operation.last_event + 1
        Operation.objects.filter(pk=operation.pk).update(
            request=operation.request | {RESTART_FOR: sorted(names)}, last_event=last
        )
        Event.write(operation.pk, last, [LogLine(code="revocation_restart", text=text)])
