"""Ask a worker what else uses the volumes and the network of a cluster."""

from collections.abc import Sequence
from contextlib import closing, suppress
from functools import partial

from clusters.actions.key_requests import BRIEF_WAIT_SECONDS
from clusters.actions.lookup import find_cluster
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.actions.waiting import count_waiting_read
from clusters.core.errors import PanelError, Problem
from clusters.core.health.lost_data import OTHER_HOME
from clusters.core.keyspace.wire import from_wire
from clusters.core.provisioning.dependents import (
    CERTIFICATES_END,
    FIND_DEPENDENTS,
    Dependent,
    dependent_problems,
    other_home_problem,
)
from clusters.core.spec import HostKind
from clusters.live_reads.reader import LiveReader, Read
from clusters.models import Cluster, Installation, Member
from clusters.models.auth import known_clients
from clusters.queries.backups.destinations import clusters_without_key_copy
from clusters.queries.exports import Export, export_cluster
from clusters.queries.waiting_rollouts import rollout_notes


def preview_delete_problems(actor: Actor, name: str) -> list[Problem]:
    """Return what stands in the way of a delete, as far as the hosts answer at once.

    The delete's own check decides.
    """
    cluster = find_cluster(name)
    return preview_delete_problems_of(actor, [cluster])[cluster]


def preview_delete_problems_of(
    actor: Actor, clusters: Sequence[Cluster]
) -> dict[Cluster, list[Problem]]:
    """Do as `preview_delete_problems` for several clusters, with one wait."""
    for cluster in clusters:
        authorize(actor, AccessLevel.VIEW, cluster=cluster)
    problems: dict[Cluster, list[Problem]] = {cluster: [] for cluster in clusters}
    with suppress(PanelError):  # too many reads are waiting
        for cluster, read in _read(
            list(filter(_may_have_dependents, clusters))
        ).items():
            found = [from_wire(Dependent, one) for one in read.result or ()]
            problems[cluster] = dependent_problems(cluster.name, found)
    elsewhere = Member.objects.filter(
        cluster__in=clusters, observation__facts__cause=OTHER_HOME
    )
    found_names = list(elsewhere.values_list("cluster", "name"))
    for cluster in clusters:
        if names := [name for pk, name in found_names if pk == cluster.pk]:
            problems[cluster].append(other_home_problem(names))
        if _loses_certificates(cluster):
            problems[cluster].append(CERTIFICATES_END)
        problems[cluster] += rollout_notes(cluster.name, ends_service=True)
    return problems


def _loses_certificates(cluster: Cluster) -> bool:
    if not (cluster.is_managed and cluster.tls):
        return False
    clients = known_clients(cluster)
    is_used = clients.names or clients.gateway_names
    return bool(is_used and clusters_without_key_copy(cluster.name))


def export_for_clients(actor: Actor, name: str, format_name: str) -> Export:
    """Export a cluster; a Compose file keeps a network that other containers use."""
    exported = export_cluster(name, format_name)
    if format_name != "compose":
        return exported
    cluster = find_cluster(name)
    authorize(actor, AccessLevel.VIEW, cluster=cluster)
    spec = cluster.to_spec()
    if spec.capabilities.networks and spec.owns_network:
        with suppress(PanelError):  # the file says how to keep the network
            found = _read([cluster])[cluster].result or ()
            if any(not from_wire(Dependent, one).volume for one in found):
                return export_cluster(name, format_name, keeps_network=True)
    return exported


def _may_have_dependents(cluster: Cluster) -> bool:
    is_local = HostKind(cluster.host_kind).capabilities.local
    return cluster.is_managed and not (is_local or cluster.taken_over_by)


def _read(clusters: Sequence[Cluster]) -> dict[Cluster, Read]:
    if not clusters:
        return {}
    with count_waiting_read(), closing(LiveReader(Installation.get_id())) as reader:
        start = partial(reader.start, FIND_DEPENDENTS, "", uses_host=False)
        reads = {one: start({"cluster": str(one.pk)}) for one in clusters}
        reader.wait(BRIEF_WAIT_SECONDS)
    return reads
