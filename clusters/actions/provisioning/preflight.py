"""Request preflight checks for a cluster that is not created yet."""

from functools import partial

from django.db import transaction
from django.db.models.functions import Now

from clusters.actions.enqueue import enqueue_preflight
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.spec import ClusterSpec
from clusters.models import Check


def start_check(
    actor: Actor, spec: ClusterSpec, *, ports_may_move: bool = False
) -> Check:
    """Start the preflight checks of an unsaved cluster definition.

    `ports_may_move` means the user chose no ports, so busy ports do not block.
    """
    authorize(actor, AccessLevel.VIEW)
    Check.objects.filter(expires_at__lt=Now()).delete()
    check = Check.objects.create(
        spec=spec.as_json(), actor=actor.user, ports_may_move=ports_may_move
    )
    transaction.on_commit(partial(enqueue_preflight, check.pk))
    return check
