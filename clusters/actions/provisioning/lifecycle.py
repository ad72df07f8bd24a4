"""Create clusters."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from django.db import IntegrityError, transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.new_hosts import await_host_releases
from clusters.actions.provisioning.restored_keys import restore_authorities
from clusters.actions.submission import (
    Actor,
    require_idle,
    run_idempotent,
    start_operation,
)
from clusters.core.auth.state import ROOT
from clusters.core.discovery_config import NO_DISCOVERY_CONFIG
from clusters.core.errors import (
    ConflictError,
    Problem,
    SpecError,
)
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.hosts.default_host import with_default_host
from clusters.core.provisioning.builder import build_spec
from clusters.core.request import ClusterRequest
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.models import (
    AutoDefragmentation,
    Cluster,
    Host,
    Member,
    Operation,
    SnapshotSchedule,
    Store,
)
from clusters.models.operation import OperationKind
from clusters.models.secrets.credentials import encrypt_login
from clusters.models.tls.authorities import create_authority
from clusters.models.tls.unused_authorities import restore_revocations
from clusters.queries.discovery.resources import discovery_resources
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.provisioning.names import name_problems
from clusters.queries.provisioning.previews import request_warnings
from clusters.queries.provisioning.supplied_ca import validate_supplied_ca

_MAX_ATTEMPTS = 3


@action("cluster.create", Policy.CHANGE_PANEL, cluster="request.name")
def create_cluster(
    actor: Actor,
    request: ClusterRequest,
    *,
    previewed: str = "",
) -> Operation:
    """Save the cluster definition and start the create operation.

    `previewed` is the fingerprint of the plan that the user saw. If the plan now
    differs, nothing is saved and ConflictError carries the difference.
    """
    create = partial(_create, actor, request, previewed)
    return run_idempotent(actor, OperationKind.CREATE, request.as_json(), create)


def _create(actor: Actor, request: ClusterRequest, previewed: str) -> Operation:
    await_host_releases(request)
    for _ in range(_MAX_ATTEMPTS):
        try:
            with transaction.atomic():
                return _try_create(actor, request, previewed)
        except IntegrityError:  # name or port was taken concurrently
            _require_free_name(request.name)
    raise ConflictError(
        say("The ports of {name} were just taken.", name=request.name),
        code="changed_meanwhile",
        advice=say("Try again."),
    )


def _try_create(actor: Actor, request: ClusterRequest, previewed: str) -> Operation:
    with_hosts = (
        request if request.hosts else with_default_host(request, host_candidates())
    )
    # Lock the hosts to serialize port allocation.
    hosts = Host.objects.filter(name__in=with_hosts.hosts).order_by("pk")
    list(hosts.select_for_update())
    try:
        spec = build_spec(with_hosts, host_candidates(), discovery_resources())
    except SpecError as error:
        # The name comes first: a repeated request also conflicts with its own ports.
        _require_free_name(request.name, error.problems)
        raise
    _require_free_name(spec.name)
    advisory = (each for each in request_warnings(with_hosts) if each.is_advisory)
    require_accepted(advisory, request.accept)
    _require_previewed_plan(spec, previewed)
    ca = validate_supplied_ca(request.ca_certificate, request.ca_key, spec)
    cluster = _save_cluster(actor, spec, request)
    if spec.has_certificates:
        restore_revocations(create_authority(cluster, spec.tls.issuer, ca))
    if request.keeps_cas:
        restore_authorities(cluster, request)
    operation = start_operation(actor, OperationKind.CREATE, cluster, request.as_json())
    if with_hosts != request:
        # The request hash covers what was sent; a retry uses the chosen hosts.
        operation.request = with_hosts.as_json()
        operation.save(update_fields=["request"])
    return operation


def _require_free_name(name: str, others: Sequence[Problem] = ()) -> None:
    problems = name_problems(name)
    if problems:
        require_idle(name)
        raise SpecError((*problems, *others))


def _require_previewed_plan(spec: ClusterSpec, previewed: str) -> None:
    if previewed and previewed != spec.fingerprint():
        raise ConflictError(
            say("The plan has changed since it was shown."),
            code="plan_changed",
            advice=say("Check the new plan, then press Create again."),
            extra={"difference": _describe_members(spec)},
        )


def _describe_members(spec: ClusterSpec) -> list[dict[str, Any]]:
    return [
        {
            "member": member.name,
            "host": member.host,
            "client_port": member.client_port,
            "peer_port": member.peer_port,
            "version": spec.version,
        }
        for member in spec.members
    ]


def _seal_root_password(request: ClusterRequest) -> str:
    """Return the credentials from which the create's last step adds root, or ""."""
    if not request.root_password:
        return ""
    return encrypt_login(EtcdLogin(user=ROOT, password=request.root_password))


def _save_cluster(actor: Actor, spec: ClusterSpec, request: ClusterRequest) -> Cluster:
    cluster = Cluster.objects.create(
        name=spec.name,
        size=spec.size,
        version=spec.version,
        bootstrap=spec.bootstrap,
        host_kind=spec.host_kind,
        token=spec.token,
        image=spec.image,
        memory=spec.memory,
        cpus=spec.cpus,
        labels=dict(spec.labels),
        bind_address=spec.bind_address,
        network=spec.network,
        options=dict(spec.options),
        ticket=spec.discovery.as_json()
        if spec.discovery != NO_DISCOVERY_CONFIG
        else {},
        serves=spec.store_protocol,
        store_volume=spec.store_volume,
        snapshot=spec.snapshot,
        tls=spec.tls.as_json() if spec.has_certificates else {},
        server_names=list(spec.server_names),
        sealed_login=_seal_root_password(request),
        accepted=list(request.accept),
        created_by=actor.user,
    )
    if not spec.is_store:  # discovery data is short-lived: no backups
        SnapshotSchedule.objects.create(cluster=cluster)
    if request.auto_defragment:
        AutoDefragmentation.objects.create(
            cluster=cluster,
            accepts_unknown_disk=AutoDefragmentation.DISK_UNKNOWN in request.accept,
        )
    if spec.is_store:
        Store.objects.create(
            name=spec.name,
            protocol=spec.store_protocol,
            cluster=cluster,
            created_by=actor.user,
        )
    hosts = {host.name: host for host in Host.objects.filter(name__in=spec.hosts)}
    for ordinal, planned in enumerate(spec.members):
        Member.create_with_leases(
            planned, cluster=cluster, ordinal=ordinal, host=hosts[planned.host]
        )
    return cluster
