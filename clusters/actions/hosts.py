"""Actions on the hosts that run members."""

from django.db import transaction

from clusters.actions.enqueue import enqueue_host_checks
from clusters.actions.submission import Actor, authorize
from clusters.core.errors import NotFoundError
from clusters.core.text import say
from clusters.models import Host


def accept_engine(actor: Actor, name: str) -> None:
    """Accept the Docker engine that now answers at the host's address.

    Members whose data is not on it count as lost. Raises NotFoundError for an unknown
    host.
    """
    authorize(actor)
    if not Host.objects.filter(name=name).update(engine_id=""):
        raise NotFoundError(
            say("There is no host named {name}.", name=name[:60]), code="no_such_host"
        )
    transaction.on_commit(enqueue_host_checks)
