"""Conversion of a Compose file into a cluster request, with import notes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from clusters.core.capabilities import DOCKER_HOST, HostCapabilities
from clusters.core.compose.addresses import (
    note_addresses,
    read_advertised_hosts,
    read_aliases,
)
from clusters.core.compose.bootstrap import (
    BootstrapSettings,
    exclude_stores,
    read_bootstrap,
)
from clusters.core.compose.clients import ClientService, ClientServices, note_left_out
from clusters.core.compose.cluster_settings import (
    Release,
    member_name,
    read_network,
    read_ports,
    read_release,
)
from clusters.core.compose.extends import Bodies, resolve_services
from clusters.core.compose.grouping import separate_clusters
from clusters.core.compose.keys import (
    is_scaled_to_zero,
    note_top_keys,
    reject_external_extends,
)
from clusters.core.compose.limits import shared_limits
from clusters.core.compose.metadata import (
    ExportMetadata,
    get_requested_image,
    note_spent_token,
    read_export_metadata,
)
from clusters.core.compose.networks import network_keys
from clusters.core.compose.notes import FIELD, ImportNote, ImportNotes, quote_value
from clusters.core.compose.options import (
    check_settings,
    read_options,
    unusable_options,
    uses_tls,
)
from clusters.core.compose.peers import Peer
from clusters.core.compose.root_password import read_root_password
from clusters.core.compose.services import (
    Service,
    ServiceKind,
    classify_service,
    embeds_etcd,
    may_start_etcd,
    note_ignored_variables,
    read_service,
)
from clusters.core.errors import Problem
from clusters.core.names import volume_name
from clusters.core.request import ClusterRequest
from clusters.core.spec import BootstrapMode
from clusters.core.text import Text, say

MAX_MEMBERS = 16
SEVERAL_CLUSTERS = "compose_not_one_cluster"
# After these problems the members' peer lists are unreliable.
_SETTINGS_UNREAD = frozenset({"compose_variable_missing", "compose_invalid"})


@dataclass(frozen=True, kw_only=True, slots=True)
class ComposeImportResult:
    """The cluster request read from a Compose file, and the notes for the user.

    `request` has no hosts yet, and is None if `problems` stop the import.
    `discovery_url` is the URL in the file, or the first v3 endpoint.
    `discovery_appears_unused` is derived from the text alone, without asking the
    store. `apps` must join the cluster's network, and `networks` are the file's network
    keys.
    """

    request: ClusterRequest | None
    understood: tuple[ImportNote, ...] = ()
    changed: tuple[ImportNote, ...] = ()
    not_understood: tuple[ImportNote, ...] = ()
    problems: tuple[Problem, ...] = ()
    discovery_url: str = ""
    discovery_token: str = ""
    discovery_endpoints: tuple[str, ...] = ()
    discovery_appears_unused: bool = False
    volumes: tuple[str, ...] = ()
    apps: tuple[ClientService, ...] = ()
    networks: tuple[str, ...] = ()
    offers_other_flags: bool = False


def read_compose(  # noqa: PLR0913 (the answers of a form)
    document: Mapping[str, object],
    *,
    name: str,
    version: str,
    repository: str = "",
    capabilities: HostCapabilities = DOCKER_HOST,
    service: str = "",
    keeps_other_flags: bool = False,
    bind_address: str = "",
    variables: Mapping[str, str] | None = None,
) -> ComposeImportResult:
    """Read a file; `version` wins over its tags, `repository` is the panel's image.

    `capabilities` are those of the hosts on which the members will run.
    Of several clusters in the file, the one that `service` belongs to is read.
    A `bind_address` wins over the addresses of the file's ports. `variables` are
    those of its `.env`, which root's password may use.
    """
    notes = ImportNotes(capabilities=capabilities)
    notes.keeps_other_flags = keeps_other_flags
    notes.bind_address = bind_address
    bodies: Mapping[str, Mapping[str, object]] = resolve_services(document, notes)
    if service:
        bodies = _without_other_clusters(service, bodies, document, notes, repository)
    services = tuple(_etcd_services(bodies, document, notes, repository))
    if bodies and not services and not notes.problems:
        _reject_no_etcd(bodies, notes, repository)
    etcd_names = {found.name for found in services}
    others = {
        n: b
        for n, b in bodies.items()
        if n not in etcd_names and not is_scaled_to_zero(b)
    }
    unread = {"compose_extends", "compose_shell"}
    if not services or unread & {problem.code for problem in notes.problems}:
        note_left_out(others, notes)
        return _build_result(notes, None)  # further problems would be spurious
    note_top_keys(document, notes)
    importer = _Importer(document, others, notes, name=name, version=version)
    return importer.read(services, bodies, variables or {})


def _etcd_services(
    bodies: Bodies,
    document: Mapping[str, object],
    notes: ImportNotes,
    repository: str,
) -> list[Service]:
    found = []
    for name, body in bodies.items():
        kind = classify_service(name, body, repository)
        if is_scaled_to_zero(body):
            text = say("Ignored: it is scaled to 0 containers.")
            notes.note_changed(name, "", text)
        elif kind == ServiceKind.SCRIPT:
            _reject_script(name, notes)
        elif kind == ServiceKind.ETCD:
            found.append(read_service(name, body, document, notes, repository))
    return found


def _without_other_clusters(
    chosen: str,
    bodies: Bodies,
    document: Mapping[str, object],
    notes: ImportNotes,
    repository: str,
) -> Bodies:
    """Drop the etcd services that are not in the same cluster as `chosen`."""
    candidates = [
        read_service(name, body, document, ImportNotes(), repository)
        for name, body in bodies.items()
        if not is_scaled_to_zero(body)
        and classify_service(name, body, repository) != ServiceKind.OTHER
    ]
    names = [candidate.name for candidate in candidates]
    if names and chosen not in names:
        text = say(
            "{name} is not an etcd service of the file. Choose from: {names}.",
            name=quote_value(chosen),
            names=quote_value(names),
        )
        notes.reject("", "services", "compose_service_unknown", text)
        return {}
    groups = separate_clusters(candidates)
    others = [name for group in groups if chosen not in group for name in group]
    for name in others:
        notes.note_changed(name, "", say("Ignored: it belongs to another cluster."))
    return {name: body for name, body in bodies.items() if name not in others}


def _reject_script(name: str, notes: ImportNotes) -> None:
    text = say(
        "It starts etcd through a shell script, which cannot be imported. "
        "Write the command without a shell."
    )
    notes.reject(name, "command", "compose_shell", text)


def _several_clusters(groups: Sequence[Sequence[str]]) -> ComposeImportResult:
    """Report only this problem: others may concern a cluster that is not wanted."""
    text = say(
        "The file defines {count} separate clusters: {clusters}. Name a service of the "
        "one to import (field “service”, or --service). If they are meant to be one "
        "cluster, list all members in --initial-cluster.",
        count=len(groups),
        clusters="; ".join(", ".join(group) for group in groups),
    )
    problem = Problem(field=FIELD, code=SEVERAL_CLUSTERS, text=text)
    return ComposeImportResult(request=None, problems=(problem,))


def _reject_no_etcd(bodies: Bodies, notes: ImportNotes, repository: str) -> None:
    """Explain why no etcd service was found; one may be defined in another file."""
    for name, body in bodies.items():
        if "extends" in body:
            reject_external_extends(name, body["extends"], notes)
        elif not is_scaled_to_zero(body) and may_start_etcd(body, repository):
            _reject_script(name, notes)
        elif embeds_etcd(name, body):
            text = say(
                "It embeds etcd in its own process (ETCD_USE_EMBED), so there is no "
                "member to import. For health checks and backups, publish etcd's "
                "client port and use “Connect a cluster” (etcdpanel cluster connect)."
            )
            notes.reject(name, "environment", "compose_no_etcd", text)
    if not notes.problems:
        text = say("No service of the file runs etcd.")
        notes.reject("", "services", "compose_no_etcd", text)


class _Importer:
    """Builds the request from the etcd services of one file."""

    def __init__(
        self,
        document: Mapping[str, object],
        others: Bodies,
        notes: ImportNotes,
        *,
        name: str,
        version: str,
    ) -> None:
        self.document = document
        self.others = others
        self.notes = notes
        self.name = name
        self.version = version.removeprefix("v")
        self.metadata = read_export_metadata(document, notes)

    def read(
        self, services: Sequence[Service], bodies: Bodies, variables: Mapping[str, str]
    ) -> ComposeImportResult:
        members = self._members(exclude_stores(services, self.notes))
        if not 1 <= len(members) <= MAX_MEMBERS:
            text = say(
                "{count} services are etcd members. A file can have 1 to {most}.",
                count=len(members),
                most=MAX_MEMBERS,
            )
            self.notes.reject("", "services", "compose_members", text)
            return _build_result(self.notes, None)
        groups = separate_clusters(services)
        codes = {problem.code for problem in self.notes.problems}
        if len(groups) > 1 and not codes & _SETTINGS_UNREAD:
            return _several_clusters(groups)
        self.notes.has_tls = any(uses_tls(peer.service) for peer in members)
        release = read_release(members, self.version, self.notes)
        names = {peer.service.name for peer in members}
        others = [str(b.get("image")) for n, b in bodies.items() if n not in names]
        bootstrap = read_bootstrap(members, others, release.version, self.notes)
        is_local = self.notes.capabilities.local
        unusable = unusable_options(members, release.version, is_local=is_local)
        for peer in members:
            check_settings(peer.service, self.notes, unusable)
            note_ignored_variables(peer.service, self.notes)
        root = read_root_password(
            [peer.service for peer in members],
            bodies,
            variables,
            self.notes,
            is_store=self.metadata is not None and bool(self.metadata.serves),
        )
        result = self._build_request(members, release, bootstrap, bodies, unusable)
        request = result.request and replace(
            result.request, wants_auth=root.is_set, root_password=root.value
        )
        return replace(result, request=request)

    def _members(self, services: Sequence[Service]) -> list[Peer]:
        """Return the voters, then the proxies, each in file order."""
        peers = [
            Peer(
                service=service,
                written=service.settings.get("name", service.name),
                name=member_name(service, self.notes),
                is_proxy=service.settings.get("proxy", "off") != "off",
            )
            for service in services
        ]
        for index, peer in enumerate(peers):
            if peer.name in [other.name for other in peers[:index]]:
                text = say("Two members are named {name}.", name=peer.name)
                self.notes.reject(peer.service.name, "", "compose_name_twice", text)
        return sorted(peers, key=lambda peer: peer.is_proxy)

    def _build_request(
        self,
        members: Sequence[Peer],
        release: Release,
        bootstrap: BootstrapSettings,
        bodies: Bodies,
        unusable: Mapping[str, Text],
    ) -> ComposeImportResult:
        ports = read_ports(members, self.notes)
        proxies = [peer for peer in members if peer.is_proxy]
        metadata = self.metadata if bootstrap.mode == BootstrapMode.STATIC else None
        if metadata is not None and metadata.bootstrap != BootstrapMode.STATIC:
            bootstrap = self._original_bootstrap(metadata)
        note_addresses(members, bootstrap, ports, self.notes)
        reference = members[0].service.image.reference
        image = get_requested_image(metadata, reference, release.version)
        is_store = metadata is not None and bool(metadata.serves) and len(members) == 1
        exported = (str(self.document.get("name")),) if metadata else ()
        clusters = (self.name, *exported)
        aliases = read_aliases(members, bootstrap, clusters, bodies, self.notes)
        advertised = read_advertised_hosts(
            members,
            bootstrap,
            ports,
            clusters=clusters,
            aliases=aliases,
            notes=self.notes,
        )
        limits = shared_limits(
            {peer.service.name: peer.service.limits for peer in members}, self.notes
        )
        names = (self.name,) if is_store else tuple(peer.name for peer in members)
        request = ClusterRequest(
            name=self.name,
            size=len(members) - len(proxies),
            extra_members=len(proxies),
            version=release.version,
            bootstrap=bootstrap.mode.value,
            cluster_token=bootstrap.token,
            member_names=names,
            client_ports=ports.client,
            peer_ports=ports.peer,
            bind_address=ports.bind_address,
            image=release.image if image is None else image,
            memory=limits.memory,
            cpus=limits.cpus,
            labels=limits.labels,
            network=read_network(members, self.notes),
            options=read_options(members, self.notes, unusable),
            discovery=bootstrap.discovery,
            serves=metadata.serves if metadata and is_store else "",
            volume=metadata.volume if metadata and is_store else "",
            member_aliases={} if is_store else aliases,
            advertised_hosts=() if is_store else advertised,
            tls=self.notes.has_tls and not is_store,
            server_names=metadata.server_names
            if metadata and self.notes.has_tls
            else (),
        )
        apps = ClientServices(self.document, members, request, self.notes).read(
            self.others
        )
        result = _build_result(self.notes, request, bootstrap)
        return replace(result, apps=apps, networks=network_keys(self.document))

    def _original_bootstrap(self, metadata: ExportMetadata) -> BootstrapSettings:
        """Return the bootstrap settings that the cluster had before its export."""
        note_spent_token(metadata, self.notes)
        discovery = metadata.discovery
        # The token is never usable: the exported cluster has spent it.
        return BootstrapSettings(
            mode=metadata.bootstrap,
            token=metadata.token,
            discovery=discovery,
            url=discovery.url,
        )


def _build_result(
    notes: ImportNotes,
    request: ClusterRequest | None,
    bootstrap: BootstrapSettings | None = None,
) -> ComposeImportResult:
    settings = bootstrap or BootstrapSettings()
    names = request.member_names if request and notes.capabilities.networks else ()
    return ComposeImportResult(
        request=None if notes.problems else request,
        understood=notes.understood,
        offers_other_flags=notes.offers_other_flags,
        changed=notes.changed,
        not_understood=notes.not_understood,
        problems=notes.problems,
        discovery_url=settings.url,
        discovery_token=settings.discovery.token,
        discovery_endpoints=settings.endpoints,
        discovery_appears_unused=settings.appears_unused,
        volumes=tuple(volume_name(request.name, n) for n in names if request),
    )
