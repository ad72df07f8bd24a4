"""The endpoints and examples of a managed cluster, for each client location."""

import shlex
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from clusters.core.clients.locations import ClientLocation
from clusters.core.errors import Problem, SpecError
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.tls.client_files import format_endpoints
from clusters.core.tls.snippets import client_snippets
from clusters.core.tls.snippets.first_write import CLIENT_FOLDER
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_commands import (
    client_commands,
    describe_location,
    find_bundled_etcdctl,
    main_location,
    snippet_target,
)
from clusters.queries.clusters.container_access import ContainerAccess, compose_lines
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.clusters.etcdctl_shortcuts import Shortcut, etcdctl_shortcuts
from clusters.queries.clusters.locations import ClientLocations, LocationView
from clusters.queries.texts import translate

LOCATION_TITLES: Mapping[ClientLocation, Text] = {
    ClientLocation.MACHINE: say("On the members' machine"),
    ClientLocation.CONTAINER: say("In a container"),
    ClientLocation.REMOTE: say("On another machine"),
}
# These are configured, not programmed.
SERVICES = ("patroni", "kubernetes")
CLIENTS = ("etcdctl", "curl", "python", "go", "java", "node", *SERVICES)
_LOGIN_VARIABLES = ("ETCD_USER", "ETCD_PASSWORD")
_OTHER_NAMES = {
    "golang": "go",
    "node.js": "node",
    "nodejs": "node",
    "javascript": "node",
    "kube-apiserver": "kubernetes",
}
_NO_AUTO_SYNC = say(
    "Leave your client's auto-sync off: the members advertise other addresses."
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Example:
    """The lines for one language or service, with the endpoints of one location."""

    location: str
    key: str
    title: str
    text: str
    help: str
    uses_gateway: bool

    def as_json(self) -> dict[str, str]:
        """Return the fields of the REST response."""
        shown = {"location": self.location, "language": self.key, "title": self.title}
        return shown | {"text": self.text, "help": self.help}


@dataclass(frozen=True, kw_only=True, slots=True)
class LocationExamples:
    """One tab of Connect. Without endpoints, `access` has the reason and the cure."""

    title: str
    access: LocationView
    auto_sync_note: str
    shortcuts: tuple[Shortcut, ...]
    examples: tuple[Example, ...]

    @property
    def endpoints(self) -> str:
        return format_endpoints(self.access.endpoints)

    @property
    def languages(self) -> list[Example]:
        return [one for one in self.examples if one.key not in SERVICES]

    @property
    def services(self) -> list[Example]:
        return [one for one in self.examples if one.key in SERVICES]

    @property
    def variables(self) -> list[str]:
        """Return the environment variables that the examples read."""
        texts = "".join(example.text for example in self.examples)
        return [name for name in _LOGIN_VARIABLES if name in texts]

    def with_notes(self, example: Example) -> Example:
        """Return the example with a help that also says where it works."""
        notes = (describe_location(self.access), self.auto_sync_note, example.help)
        return replace(example, help=" ".join(filter(None, notes)))


@dataclass(frozen=True, kw_only=True, slots=True)
class ConnectionExamples:
    """The tabs of Connect, which opens on the location `chosen`."""

    cluster: str
    chosen: str
    wants_login: bool
    containers: ContainerAccess
    has_tls: bool
    locations: tuple[LocationExamples, ...]

    @property
    def languages(self) -> list[Example]:
        """Return one example in each language; all locations have the same ones."""
        return max((one.languages for one in self.locations), key=len)

    @property
    def bundled_etcdctl(self) -> str:
        """Return the path of the panel's own etcdctl as a shell word, or ""."""
        bundled = find_bundled_etcdctl()
        return shlex.quote(str(bundled)) if bundled else ""

    @property
    def docker_run(self) -> str:
        """Return the command that gives a container what the examples need."""
        tab = self.get(ClientLocation.CONTAINER)
        parts = [f"docker run --network {shlex.quote(tab.access.network)}"]
        if self.has_tls:
            parts += [
                f'--volume "$PWD":{CLIENT_FOLDER}',
                f"--workdir {CLIENT_FOLDER}",
            ]
        if tab.variables:
            parts.append(" ".join(f"--env {name}" for name in tab.variables))
        return " \\\n  ".join(parts) + " IMAGE"

    @property
    def compose(self) -> str:
        """Return the lines of a Compose file that do the same as `docker_run`."""
        tab = self.get(ClientLocation.CONTAINER)
        settings: dict[str, object] = {}
        if self.has_tls:
            settings["volumes"] = [f".:{CLIENT_FOLDER}"]
            settings["working_dir"] = CLIENT_FOLDER
        if tab.variables:
            settings["environment"] = tab.variables
        return compose_lines(tab.access.network, **settings)

    def get(self, location: str) -> LocationExamples:
        return next(one for one in self.locations if one.access.location == location)

    def for_certificate(self, *, for_gateway: bool) -> ConnectionExamples:
        """Return only the examples that use such a certificate, and work with it."""

        def select(location: LocationExamples) -> LocationExamples:
            kept = tuple(
                one
                for one in location.examples
                if not self.wants_login or one.uses_gateway == for_gateway
            )
            return replace(location, shortcuts=(), examples=kept)

        return replace(self, locations=tuple(map(select, self.locations)))


def connection_examples(
    cluster: ClusterPage,
    *,
    key: str = "hello",
    user: str = "",
    wants_login: bool | None = None,
    is_viewer: bool = False,
) -> ConnectionExamples:
    """Return examples that put and get `key`, as `user` if they log in.

    By default, they do if authentication is on.
    """
    row, commands = find_cluster(cluster.name), client_commands(cluster)
    if wants_login is not None:
        commands = replace(commands, wants_login=wants_login)
    spec, views = row.to_spec(row.members.all()), cluster.require_locations()
    shortcuts = list(etcdctl_shortcuts(cluster, commands, key, user))
    if is_viewer and commands.has_tls:  # they issue a certificate, which viewers cannot
        shortcuts = [one for one in shortcuts if one.key != "panel"]

    def build(location: ClientLocation) -> LocationExamples:
        view = views.get(location)
        target = snippet_target(cluster, wants_login=commands.wants_login, view=view)
        target = replace(target, key=key, user=user)
        return LocationExamples(
            title=translate(LOCATION_TITLES[location]),
            access=view,
            auto_sync_note="" if view.allows_auto_sync else translate(_NO_AUTO_SYNC),
            shortcuts=tuple(one for one in shortcuts if one.location == location),
            examples=tuple(
                Example(
                    location=view.location,
                    key=snippet.key,
                    title=snippet.title,
                    text=snippet.text,
                    help=translate(snippet.help),
                    uses_gateway=snippet.uses_gateway,
                )
                for snippet in (client_snippets(target) if view.urls else ())
            ),
        )

    return ConnectionExamples(
        cluster=cluster.name,
        chosen=_likeliest_location(spec, views),
        wants_login=commands.wants_login,
        containers=cluster.from_containers,
        has_tls=commands.has_tls,
        locations=tuple(map(build, ClientLocation)),
    )


def _likeliest_location(spec: ClusterSpec, views: ClientLocations) -> str:
    """Return the answer to "Who connects?".

    Every cluster on Docker admits containers, so that alone is no sign of them.
    """
    widest = views.get(views.widest)
    has_neighbors = spec.network or any(member.aliases for member in spec.members)
    if widest.location == ClientLocation.CONTAINER and not has_neighbors:
        return ClientLocation.MACHINE.value
    return (widest if widest.urls else views.machine).location


def find_example(
    cluster: ClusterPage,
    language: str,
    location: str,
    among: ConnectionExamples | None = None,
) -> Example:
    """Return an example whose help says where it works, or raise SpecError.

    The defaults, for "", are etcdctl and the main location. `among` are those of an
    application, instead of Connect's.
    """
    language = parse_language(language or "etcdctl")
    tab = (among or connection_examples(cluster)).get(
        require_location(cluster, location)
    )
    for example in tab.examples:
        if example.key == language:
            return tab.with_notes(example)
    text = say("kube-apiserver cannot log in with a password. Enable TLS first.")
    if among:
        names = ", ".join(example.key for example in tab.examples)
        text = say("Choose one of: {names}.", names=names)
    raise SpecError([Problem(field="language", code="invalid", text=text)])


def parse_language(language: str) -> str:
    return _parse_choice("language", language, CLIENTS)


def require_location(cluster: ClusterPage, location: str) -> str:
    """Return the location, for "" the main one; SpecError if it has no endpoints."""
    location = location or main_location(cluster).location
    location = _parse_choice("location", location, ClientLocation)
    view = cluster.require_locations().get(location)
    if not view.urls:
        text = say("{first} {then}", first=view.reason, then=view.cure)
        raise SpecError([Problem(field="location", code="no_endpoints", text=text)])
    return location


def _parse_choice(field: str, given: str, known: Iterable[str]) -> str:
    word, names = given.strip().lower(), list(known)
    if (choice := _OTHER_NAMES.get(word, word)) in names:
        return choice
    text = say("Choose one of: {names}.", names=", ".join(names))
    raise SpecError([Problem(field=field, code="invalid", text=text)])
