"""Take over a running cluster that another panel created."""

import uuid
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from django.db import IntegrityError, transaction
from django.utils import timezone

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.backups.continuous import keep_continuous_backup
from clusters.actions.enqueue import enqueue_host_checks, enqueue_worker_request
from clusters.actions.policy import Policy, action
from clusters.actions.stored_definition import store_definition
from clusters.actions.submission import (
    AccessLevel,
    Actor,
    authorize,
    concurrent_change_error,
)
from clusters.actions.worker_requests import ask_worker
from clusters.core.error_json import error_from_json
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.names import is_dns_label
from clusters.core.spec import ClusterSpec
from clusters.core.takeover.records import epoch_at
from clusters.core.takeover.survey import TakeoverSurvey, refusal
from clusters.core.text import quote, say
from clusters.models import (
    Cluster,
    HandedOverCluster,
    Host,
    Installation,
    KeyCopy,
    PortLease,
    Snapshot,
    SnapshotSchedule,
    TlsDelivery,
    WorkerRequest,
)
from clusters.models.tls.key_backups import install_backup, saved_backups
from clusters.models.tls.unused_authorities import delete_unused_authorities
from clusters.models.worker_request import WorkerRequestState
from clusters.queries.provisioning.names import name_problems

# For a worker to begin; `ask_worker` then waits for its result.
MAX_WAIT_SECONDS = 15.0
_MAX_ID_LENGTH = 36


def survey_takeover(actor: Actor, name: str, *, panel: str = "") -> TakeoverSurvey:
    """Have a worker search the hosts for the cluster; nothing is changed.

    `panel` is the ID in its labels, or the beginning of it.
    """
    authorize(actor, AccessLevel.MANAGE_HOSTS)
    if not is_dns_label(name):
        text = say("“{name}” is not the name of a cluster.", name=quote(name, 60))
        raise refusal("name_invalid", text)
    _require_free_name(name)
    request = WorkerRequest.of_takeover(name, panel[:_MAX_ID_LENGTH])
    answer = ask_worker(request, enqueue_worker_request, MAX_WAIT_SECONDS)
    if answer.state == WorkerRequestState.SUCCEEDED:
        found = TakeoverSurvey.from_json(answer.result)
        conflicts = _find_port_conflicts(found.definition.spec)
        return replace(found, problems=(*conflicts, *found.problems))
    if answer.problem:
        raise error_from_json(answer.problem)
    raise ConflictError(
        say("No worker responded in time."),
        code="no_worker_answer",
        advice=say("Try again."),
    )


@action("cluster.take_over", Policy.MANAGE_HOSTS, cluster="name")
def take_over_cluster(
    actor: Actor,
    name: str,
    *,
    confirm: str,
    panel: str = "",
    accept: Collection[str] = (),
) -> TakeoverSurvey:
    """Store the cluster as its members describe it. `confirm` must be its name.

    No member is restarted. Workers then record the takeover on its hosts, and give the
    members of a TLS cluster new certificates: the panel lacks the keys of the old ones.
    """
    if confirm != name:
        text = say("Type {name} to confirm the takeover.", name=name[:60])
        raise refusal("not_confirmed", text, "confirm")
    found = survey_takeover(actor, name, panel=panel)
    require_accepted(found.problems, accept)
    spec = found.definition.spec
    try:
        with transaction.atomic():
            cluster = _save(actor, found)
            new = {
                "panel": found.installation,
                "members": [f"{m.name} ({m.host})" for m in spec.members],
                "version": spec.version,
                "tls": spec.has_certificates,
                "accepted": sorted({problem.code for problem in found.problems}),
            }
            record(actor, cluster=cluster, new=new)
            transaction.on_commit(enqueue_host_checks)
    except (IntegrityError, Host.DoesNotExist) as error:
        raise concurrent_change_error(name) from error
    return found


def _require_free_name(name: str) -> None:
    own = Cluster.objects.filter(name=name, serves="", taken_over_by="").first()
    if own is not None and own.is_managed:
        text = say("This panel already manages a cluster named {name}.", name=name)
        raise refusal("name_taken", text)
    if name_problems(name, has_members=True):
        text = say(
            "This panel already has a cluster or a discovery store named {name}, and a "
            "takeover cannot rename one. If it is the same cluster, disconnect it "
            "first.",
            name=name,
        )
        raise refusal("name_taken", text)


def _find_port_conflicts(spec: ClusterSpec) -> Iterator[Problem]:
    """Yield the ports that were given to another cluster while a member was down."""
    for member in spec.members:
        ports = (member.client_port, member.peer_port)
        leases = PortLease.objects.filter(host__name=member.host, port__in=ports)
        for lease in leases.select_related("member__cluster")[:1]:
            text = say(
                "{name} needs port {port} on {host}, which {other} of the cluster "
                "{cluster} has. Move that member to another host first.",
                name=member.name,
                port=lease.port,
                host=member.host,
                other=lease.member.name,
                cluster=lease.member.cluster.name,
            )
            yield Problem(field="name", code="port_in_use", text=text)


def _save(actor: Actor, found: TakeoverSurvey) -> Cluster:
    spec, now = found.definition.spec, timezone.now()
    # Lock the hosts to serialize port allocation.
    list(Host.objects.filter(name__in=spec.hosts).order_by("pk").select_for_update())
    _require_free_name(spec.name)
    if conflicts := list(_find_port_conflicts(spec)):
        raise SpecError(conflicts)
    reserved = HandedOverCluster.objects.filter(
        name=spec.name, installation=found.installation
    )
    epoch = max([found.epoch, *(row.epoch for row in reserved)])
    reserved.delete()
    is_own = found.installation == Installation.get_id()
    cluster = Cluster.objects.create(
        id=_find_former_uuid(found) or uuid.uuid4(),
        name=spec.name,
        size=spec.size,
        bootstrap=spec.bootstrap,
        host_kind=spec.host_kind,
        token=spec.token,
        ticket=spec.discovery.as_json() if spec.discovery.domain else {},
        installation="" if is_own else found.installation,
        epoch=max(epoch_at(now.timestamp()), epoch + 1),
        adopted={"creators": found.creators},
        created_by=actor.user,
    )
    if found.key_copy is not None:
        _install_keys(cluster, found.key_copy, found.revoked)
    store_definition(cluster, found.definition)
    delete_unused_authorities(cluster)
    KeyCopy.objects.filter(cluster_uuid=str(cluster.pk)).update(is_foreign=False)
    # A lower version than that in the earlier manifests would suspend retention.
    schedule = SnapshotSchedule.objects.create(cluster=cluster, version=now.timestamp())
    keep_continuous_backup(schedule, str(cluster.pk))
    for row in cluster.members.all():
        member = spec.member(row.name)
        row.aliases = list(member.aliases)
        if member.is_stopped:
            row.stopped_at, row.stopped_by = now, actor.name
        row.save()
        if (state := spec.tls_of(member)).has_certificates:
            TlsDelivery.mark_pending([row.pk], state=state.as_json())
    return cluster


def _find_former_uuid(found: TakeoverSurvey) -> uuid.UUID | None:
    """Return the cluster's UUID in the other panel, which names its backups."""
    snapshots = Snapshot.objects.filter(
        cluster_name=found.definition.spec.name,
        manifest__cluster_id=found.definition.cluster_id,
        manifest__uploaded=False,
    ).exclude(manifest__has_key="external")
    for rows in (snapshots, KeyCopy.objects.filter(pk=found.key_copy or 0)):
        with suppress(ValueError):  # there is none, or the file is damaged
            former = uuid.UUID(
                rows.values_list("cluster_uuid", flat=True).first() or ""
            )
            if not Cluster.objects.filter(pk=former).exists():
                return former
    return None


def _install_keys(cluster: Cluster, copy_id: int, revoked: Mapping[str, str]) -> None:
    """Install the CAs, with the revocations of the members and of every other copy."""
    from clusters.pki.inspection import chain_expiry

    backups = {copy.pk: backup for copy, backup in saved_backups()}
    if copy_id not in backups:  # its destination was just removed
        raise concurrent_change_error(cluster.name)
    backup = backups[copy_id].with_records_of(backups.values())
    expiry = max(chain_expiry(keys.client_certificate) for keys in backup.authorities)
    backup = backup.with_revocations(revoked, expiry.isoformat())
    cluster.server_names = list(backup.server_names)
    install_backup(cluster, backup)
    # CAs that are newer than their copy would be reported as not saved.
    cluster.authorities.update(created_at=KeyCopy.objects.get(pk=copy_id).saved_at)
