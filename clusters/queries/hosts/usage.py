"""The members, retained data and operations that depend on a host."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from clusters.core.errors import ConflictError, Problem, field_problem, warning_problem
from clusters.core.observed import OrphanKind
from clusters.core.text import say
from clusters.models import Cluster, Host, Observation, Operation, SupersededMember
from clusters.models.operation import ACTIVE_STATES
from clusters.queries.hosts.status import find_host

HOST_HAS_DATA = "host_has_data"
_MAX_NAMES = 5
# The keys of requests and plans that hold host names.
_HOST_KEYS = frozenset({"host", "hosts", "places"})


@dataclass(frozen=True, kw_only=True, slots=True)
class RetainedData:
    """A volume of a former member, or from before a restore."""

    cluster: str
    member: str
    volume: str


def get_retained_data(host: Host) -> tuple[RetainedData, ...]:
    rows = Cluster.objects.exclude(old_data=[]).order_by("name")
    return tuple(
        RetainedData(cluster=name, member=old["member"], volume=old["volume"])
        for name, old_data in rows.values_list("name", "old_data")
        for old in old_data
        if old["host"] == host.name
    )


def get_data_folders(hosts: Iterable[str]) -> dict[str, str]:
    return dict(Host.objects.filter(name__in=hosts).values_list("name", "data_folder"))


def find_data_folder_problem(host: Host, folder: str) -> Problem | None:
    """Refuse another data folder while the current one holds volumes, or soon may."""
    if folder == host.data_folder:
        return None
    seen = Observation.objects.filter(host=host).first()
    orphans = seen.facts.get("orphans", ()) if seen else ()
    superseded = SupersededMember.unresolved().filter(host=host)
    operation = _find_operation(host, set())
    clusters = {
        *host.members.values_list("cluster__name", flat=True),
        *(data.cluster for data in get_retained_data(host)),
        *superseded.values_list("operation__cluster_name", flat=True),
        *(each["cluster"] for each in orphans if each["kind"] == OrphanKind.VOLUME),
        *((operation.cluster_name,) if operation else ()),
    }
    if not clusters:
        return None
    text = say(
        "The data folder cannot be changed while it holds current or old data of these "
        "clusters: {clusters}. Drain the host, and wait until the old data is deleted.",
        clusters=_join(clusters),
    )
    return field_problem("data_folder", "data_folder_in_use", text)


def preview_host_removal(name: str) -> ConflictError | None:
    """Return what a page must show before it removes the host, if anything."""
    host = find_host(name)
    if conflict := find_removal_conflict(host):
        return conflict
    warning = find_removal_warning(host)
    return ConflictError(warning.text, code=warning.code) if warning else None


def find_removal_warning(host: Host) -> Problem | None:
    """Warn of the members that deleted clusters have left on the host."""
    rows = SupersededMember.unresolved().filter(host=host, cluster=None)
    volumes = list(rows.values_list("volume", flat=True))
    if not volumes:
        return None
    text = say(
        "{name} still has members of deleted clusters, or their data and keys: "
        "{volumes}. Once the host is removed, the panel no longer stops or reports "
        "them if the machine returns.",
        name=host.name,
        volumes=_join(volumes),
    )
    return warning_problem("accept", HOST_HAS_DATA, text)


def find_removal_conflict(
    host: Host, accept: Sequence[str] = ()
) -> ConflictError | None:
    """Return the reason why the host cannot be removed, if there is one."""
    if clusters := set(host.members.values_list("cluster__name", flat=True)):
        return ConflictError(
            say(
                "{name} has members of these clusters: {clusters}.",
                name=host.name,
                clusters=_join(clusters),
            ),
            code="host_has_members",
            advice=say(
                "Drain the host first. If its machine is gone, replace those members "
                "on other hosts."
            ),
            extra={"clusters": sorted(clusters)},
        )
    if clusters := set(host.tunneled_clusters.values_list("cluster__name", flat=True)):
        return ConflictError(
            say(
                "The panel reaches these external clusters through {name}: {clusters}.",
                name=host.name,
                clusters=_join(clusters),
            ),
            code="host_has_tunnels",
            advice=say("Change their connections or disconnect them first."),
            extra={"clusters": sorted(clusters)},
        )
    retained = get_retained_data(host)
    if operation := _find_operation(host, {data.cluster for data in retained}):
        return ConflictError(
            say(
                "A running operation ({title}) is using {name}.",
                title=operation.rules.title(operation.cluster_name),
                name=host.name,
            ),
            code="host_busy",
            advice=say("Try again when it has ended."),
        )
    if retained and HOST_HAS_DATA not in accept:
        return ConflictError(
            say(
                "{name} holds the retained data of former members: {volumes}.",
                name=host.name,
                volumes=_join(data.volume for data in retained),
            ),
            code=HOST_HAS_DATA,
            advice=say(
                "Wait until the panel has deleted it, or accept this warning. The "
                "panel then forgets the data, and no longer stops old members if the "
                "machine returns."
            ),
            extra={"volumes": [data.volume for data in retained]},
        )
    return None


def _find_operation(host: Host, clusters: set[str]) -> Operation | None:
    """Return an operation that names the host, or changes one of the clusters."""
    for operation in Operation.objects.filter(state__in=ACTIVE_STATES):
        documents = operation.request, (operation.plan or {}).get("spec", {})
        if operation.cluster_name in clusters or _names_host(documents, host.name):
            return operation
    return None


def _names_host(value: object, name: str, *, is_host: bool = False) -> bool:
    """Return whether the name occurs below a key that holds hosts, at any depth."""
    if isinstance(value, dict):
        return any(
            _names_host(inner, name, is_host=is_host or key in _HOST_KEYS)
            for key, inner in value.items()
        )
    if isinstance(value, list | tuple):
        return any(_names_host(inner, name, is_host=is_host) for inner in value)
    return is_host and value == name


def _join(names: Iterable[str]) -> str:
    ordered = sorted(names)
    return ", ".join(ordered[:_MAX_NAMES]) + (", …" if ordered[_MAX_NAMES:] else "")
