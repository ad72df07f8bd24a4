"""What one may ask about the places where members run."""

from django.db import transaction

from clusters.actions.asking import Actor, authorize
from clusters.actions.ringing import enqueue_host_checks
from clusters.core.errors import NotFoundError
from clusters.core.text import say
from clusters.models import Host


def accept_engine(actor: Actor, name: str) -> None:
    """Take whichever Docker engine is there now for the host's own.

    Members whose data is not on it count as lost. NotFoundError for a host that is
    not there.
    """
    authorize(actor)
    if not Host.objects.filter(name=name).update(engine_id=""):
        raise NotFoundError(
            say("There is no host named {name}.", name=name[:60]), code="no_such_host"
        )
    transaction.on_commit(enqueue_host_checks)
