"""Ask for a discovery store, change it, or let it go."""

from dataclasses import replace

from django.db import IntegrityError, transaction

from clusters.actions.asking import AccessLevel, Actor, authorize
from clusters.actions.clusters import create_cluster, delete_cluster
from clusters.actions.needed import require_store_unused
from clusters.actions.ringing import enqueue_store_check
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.request import ClusterRequest, StoreRequest
from clusters.core.store_rules import external_store_problems, managed_store_problems
from clusters.core.text import say
from clusters.models import Operation, Store
from clusters.queries.names import name_problems

# Fields of the cluster of one member, and those of the store.
_STORE_FIELD_BY_CLUSTER_FIELD = {
    "hosts": "host",
    "member_names": "name",
    "client_ports": "client_port",
    "peer_ports": "peer_port",
}


def create_managed_store(actor: Actor, request: StoreRequest) -> Operation:
    """Have the panel run one etcd as a store; it is built like a cluster of one."""
    authorize(actor)
    problems = tuple(managed_store_problems(request))
    if problems:
        raise SpecError(problems)
    try:
        with transaction.atomic():
            # Asked again with the same key, it stays as somebody may have changed it.
            is_new = not Store.objects.filter(name=request.name).exists()
            operation = create_cluster(actor, build_store_cluster_request(request))
            if request.anonymous and is_new:
                Store.objects.filter(name=request.name).update(anonymous=True)
    except SpecError as error:
        raise SpecError(map(_to_store_problem, error.problems)) from error
    return operation


def _to_store_problem(problem: Problem) -> Problem:
    """A problem of the cluster at the field of the store that led to it."""
    return replace(
        problem, field=_STORE_FIELD_BY_CLUSTER_FIELD.get(problem.field, problem.field)
    )


def build_store_cluster_request(request: StoreRequest) -> ClusterRequest:
    """The cluster of one member that serves as the store."""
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
        accept=request.accept,
        serves=request.protocol,
        volume=request.volume,
    )


def add_external_store(actor: Actor, request: StoreRequest) -> Store:
    """Remember a store that is there already; a worker looks at it at once."""
    authorize(actor)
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
    except IntegrityError as error:  # a neighbour took the name just now
        raise SpecError(name_problems(request.name)) from error
    transaction.on_commit(lambda: enqueue_store_check(store.pk))
    return store


def check_store(actor: Actor, name: str) -> Store:
    """Have a worker look at a store again."""
    authorize(actor, AccessLevel.VIEW)
    store = _find_store(name)
    enqueue_store_check(store.pk)
    return store


def change_store(actor: Actor, name: str, *, anonymous: bool) -> Store:
    """Let anybody who reaches the panel ask /new for tokens of a store, or not."""
    authorize(actor)
    store = _find_store(name)
    store.anonymous = anonymous
    store.save(update_fields=["anonymous"])
    return store


def delete_store(actor: Actor, name: str, *, confirm: str) -> Operation | None:
    """Let a store go; one that the panel runs is deleted like a cluster.

    ConflictError while members of a cluster are registering there.
    """
    authorize(actor)
    if confirm != name:
        text = say(
            "Type {name} to confirm: its tokens will be deleted.", name=name[:60]
        )
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    store = _find_store(name)
    require_store_unused(name)
    if store.cluster is not None:
        return delete_cluster(actor, name, confirm=confirm)
    store.delete()
    return None


def _find_store(name: str) -> Store:
    store = Store.objects.select_related("cluster").filter(name=name).first()
    if store is None:
        raise NotFoundError(
            say("There is no discovery store named {name}.", name=name[:60]),
            code="no_such_store",
        )
    return store
