"""Create, change and delete discovery stores."""

from collections.abc import Sequence
from dataclasses import replace

from django.db import IntegrityError, transaction

from clusters.actions.audit import record, record_settings, subjects
from clusters.actions.audit.context import add_details
from clusters.actions.enqueue import enqueue_store_check
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.provisioning.deletion import delete_cluster
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.provisioning.new_hosts import await_host_releases
from clusters.actions.provisioning.store_usage import require_store_unused
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.etcd.default_options import NARROW_CORS
from clusters.core.provisioning.store_validation import (
    external_store_problems,
    managed_store_problems,
)
from clusters.core.request import ClusterRequest, StoreRequest
from clusters.core.text import say
from clusters.models import Operation, Store
from clusters.queries.provisioning.names import name_problems

_STORE_FIELD_BY_CLUSTER_FIELD = {
    "hosts": "host",
    "member_names": "name",
    "client_ports": "client_port",
    "peer_ports": "peer_port",
}


@action("store.create", Policy.CHANGE_PANEL, target="request.name")
def create_managed_store(actor: Actor, request: StoreRequest) -> Operation:
    """Create a store that the panel runs as a single-member cluster."""
    problems = tuple(managed_store_problems(request))
    if problems:
        raise SpecError(problems)
    cluster_request = build_store_cluster_request(request)
    await_host_releases(cluster_request)
    try:
        with transaction.atomic():
            # An idempotent replay must not overwrite later changes to the store.
            is_new = not Store.objects.filter(name=request.name).exists()
            add_details(anonymous=request.anonymous)
            operation = create_cluster(actor, cluster_request)
            if request.anonymous and is_new:
                Store.objects.filter(name=request.name).update(anonymous=True)
    except SpecError as error:
        raise SpecError(map(_to_store_problem, error.problems)) from error
    return operation


def _to_store_problem(problem: Problem) -> Problem:
    """Map a problem from a cluster field to the matching store field."""
    return replace(
        problem, field=_STORE_FIELD_BY_CLUSTER_FIELD.get(problem.field, problem.field)
    )


def build_store_cluster_request(request: StoreRequest) -> ClusterRequest:
    """Build the request for the single-member cluster that backs the store."""
    return ClusterRequest(
        name=request.name,
        size=1,
        version=request.version,
        hosts=(request.host,) if request.host else (),
        member_names=(request.name,),
        client_ports=(request.client_port,) if request.client_port else (),
        peer_ports=(request.peer_port,) if request.peer_port else (),
        bind_address=request.bind_address,
        image=request.image,
        network=request.network,
        options=NARROW_CORS,
        accept=request.accept,
        serves=request.protocol,
        volume=request.volume,
    )


@action("store.add", Policy.CHANGE_PANEL, subjects.store)
def add_external_store(actor: Actor, request: StoreRequest) -> Store:
    """Register an existing store and enqueue its first health check."""
    problems = (*external_store_problems(request), *name_problems(request.name))
    if problems:
        raise SpecError(problems)
    store = Store(
        name=request.name,
        protocol=request.protocol,
        member_url=request.member_url,
        panel_url=request.panel_url,
        created_by=actor.user,
    ).seal_access(request.access)
    try:
        with transaction.atomic():
            store.save(force_insert=True)
            record_settings(actor, subjects.store({"name": store.name}))
    except IntegrityError as error:  # the name was taken concurrently
        raise SpecError(name_problems(request.name)) from error
    transaction.on_commit(lambda: enqueue_store_check(store.pk))
    return store


def check_store(actor: Actor, name: str) -> Store:
    """Enqueue a health check of a store."""
    authorize(actor, AccessLevel.VIEW)
    store = _find_store(name)
    enqueue_store_check(store.pk)
    return store


@atomic_action("store.change", Policy.CHANGE_PANEL, subjects.store)
def change_store(actor: Actor, name: str, *, anonymous: bool) -> Store:
    """Allow or forbid anonymous requests to /new for a store's tokens."""
    store = _find_store(name)
    store.anonymous = anonymous
    store.save(update_fields=["anonymous"])
    return store


@action("store.delete", Policy.CHANGE_PANEL, target="name")
def delete_store(
    actor: Actor, name: str, *, confirm: str, accept: Sequence[str] = ()
) -> Operation | None:
    """Delete a store. A managed store is deleted like a cluster.

    Raises ConflictError while members of a cluster are registering there.
    """
    if confirm != name:
        text = say(
            "Type {name} to confirm: its tokens will be deleted.", name=name[:60]
        )
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    store = _find_store(name)
    require_store_unused(name)
    if store.cluster is not None:
        return delete_cluster(actor, name, confirm=confirm, accept=accept)
    with transaction.atomic():
        old = subjects.store({"name": name}).settings
        store.delete()
        record(actor, target=name, old=old)
    return None


def _find_store(name: str) -> Store:
    store = Store.objects.select_related("cluster").filter(name=name).first()
    if store is None:
        raise NotFoundError(
            say("There is no discovery store named {name}.", name=name[:60]),
            code="no_such_store",
        )
    return store
