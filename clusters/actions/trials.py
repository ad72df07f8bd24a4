"""Try a snapshot that is of no cluster: where one could be made of it."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.asking import Asker, once, start
from clusters.core.drafting import draft
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import Operation, Snapshot
from clusters.models.operation import Kind
from clusters.queries.offers import host_offers
from clusters.queries.places import places
from clusters.queries.restoring_new import request_like


def try_uploaded(asker: Asker, row: Snapshot) -> Operation:
    """SpecError while there is no host for it; ConflictError if it wants a login."""
    if row.manifest["authentication"]:
        raise ConflictError(
            say(
                "This snapshot has authentication enabled, and the panel has no etcd "
                "credentials."
            ),
            code="login_on",
            advice=say("Restore it as a new cluster, and log in there."),
        )
    request = {"name": row.cluster_name, "snapshot": row.key}
    return once(asker, Kind.PROVE, request, partial(_start, asker, row, request))


def _start(asker: Asker, row: Snapshot, request: Mapping[str, Any]) -> Operation:
    like = request_like(row, row.cluster_name, (), ())
    spec = draft(like, host_offers(), places())
    with transaction.atomic():
        operation = start(asker, Kind.PROVE, row.cluster_name, request)
        operation.request = {**request, "spec": spec.as_json()}
        operation.save(update_fields=["request"])
    return operation
