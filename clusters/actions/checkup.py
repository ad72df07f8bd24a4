"""Dismiss and restore the items of a cluster's check-up."""

from django.db.models.functions import Now

from clusters.actions.audit import subjects
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.core.checkup.rules import RULES
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import CheckupDismissal
from clusters.queries.checkup.report import checkup_report, no_such_item_error


@atomic_action("checkup.dismiss", Policy.CHANGE_CLUSTER, subjects.checkup_item)
def dismiss_checkup_item(
    actor: Actor, name: str, code: str, fingerprint: str = ""
) -> None:
    """Dismiss an item until its evidence changes materially. Idempotent.

    `fingerprint` is that of the item which the user saw.
    """
    cluster, item = find_cluster(name), checkup_report(name).item(code)
    if fingerprint and fingerprint != item.fingerprint:
        raise ConflictError(
            say("The evidence for this item has changed since you saw it."),
            code="stale_form",
            advice=say("Reload, then try again."),
        )
    if item.is_dismissed:
        return
    CheckupDismissal.objects.update_or_create(
        cluster=cluster,
        code=code,
        defaults={
            "fingerprint": item.fingerprint,
            "severity": item.severity,
            "dismissed_by": actor.name,
            "dismissed_at": Now(),
        },
    )


@atomic_action("checkup.restore", Policy.CHANGE_CLUSTER, subjects.checkup_item)
def restore_checkup_item(actor: Actor, name: str, code: str) -> None:
    """End the dismissal of an item. Idempotent."""
    cluster = find_cluster(name)
    if code not in RULES:
        raise no_such_item_error(code)
    cluster.checkup_dismissals.filter(code=code).delete()
