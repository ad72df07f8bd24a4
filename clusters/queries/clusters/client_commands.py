"""Commands and code that put and get a key, ready to paste."""

import shlex
import shutil
import sysconfig
from dataclasses import dataclass
from pathlib import Path

from clusters.core.auth.example_user import example_user
from clusters.core.auth.state import AuthState
from clusters.core.health.status import MemberStatus
from clusters.core.text import say
from clusters.core.tls.client_files import etcdctl_command, format_endpoints
from clusters.core.tls.snippets import Target, client_snippets
from clusters.models import AuthObservation
from clusters.queries.authentication import last_known_auth
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.external.details import ExternalView
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class SnippetView:
    """The lines for one client other than etcdctl."""

    key: str
    title: str
    text: str
    help: str
    uses_gateway: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientCommands:
    """Shell lines for the Connect drawer.

    `docker` runs etcdctl in a member's container on `docker_host`. It is empty for
    processes, and for images that are not known to include etcdctl. `note` names the
    machine on which the endpoints work, if that is not the panel's. `base` is etcdctl
    with only its connection flags.
    """

    etcdctl: str
    member_list: str
    base: str = ""
    docker: str = ""
    docker_host: str = ""
    note: str = ""
    endpoints: str = ""
    has_tls: bool = False
    wants_login: bool = False
    snippets: tuple[SnippetView, ...] = ()

    @property
    def endpoint_list(self) -> list[str]:
        return self.endpoints.split(",")


def client_commands(cluster: ClusterPage) -> ClientCommands:
    """Return the commands; with a password instead of TLS, they prompt for it."""
    if cluster.external:
        return _external_commands(cluster, cluster.external)
    endpoints, wants_login = cluster.client_endpoints, _wants_login(cluster)
    user = " --user=root" if wants_login else ""
    etcdctl = etcdctl_command(endpoints, wants_login=wants_login)
    docker, host = "", ""
    if cluster.from_containers.etcdctl:
        container, host = _running_container(cluster)
        terminal = " -it" if user else ""  # for the password prompt
        docker = put_and_get(f"docker exec{terminal} {container} etcdctl{user}")
    return ClientCommands(
        etcdctl=put_and_get(etcdctl),
        member_list=f"{etcdctl} member list -w table",
        base=etcdctl,
        docker=docker,
        docker_host=host,
        note=_describe_loopback(cluster),
        endpoints=format_endpoints(endpoints),
        has_tls=_has_tls(cluster),
        wants_login=wants_login,
        snippets=_snippets(cluster, wants_login=wants_login) if endpoints else (),
    )


def panel_commands(cluster: ClusterPage, commands: ClientCommands) -> str:
    """Return the lines for `etcdpanel etcdctl`; for an external cluster they read."""
    etcdctl = f"etcdpanel etcdctl {cluster.name}"
    if cluster.external:
        return f'{etcdctl} get "" --prefix --keys-only --limit=10'
    if not commands.wants_login:
        return put_and_get(etcdctl)
    if not commands.has_tls:
        return put_and_get(f"{etcdctl} --user=root")
    state, _seen_at = last_known_auth(cluster.name) or (AuthState(), None)
    user, first = example_user(cluster.name, state, "hello")
    as_user = f"etcdpanel etcdctl --as={shlex.quote(user)} {cluster.name}"
    return " &&\n".join([*first, put_and_get(as_user)])


def _external_commands(cluster: ClusterPage, external: ExternalView) -> ClientCommands:
    """Return commands that only read: the keys belong to another program."""
    return ClientCommands(
        etcdctl=f"{external.etcdctl} endpoint status -w table",
        member_list=cluster.etcdctl,
        base=external.etcdctl,
        note=_describe_external(external),
        endpoints=format_endpoints(cluster.client_endpoints),
        has_tls=_has_tls(cluster),
        wants_login=bool(external.user),
    )


def _describe_external(external: ExternalView) -> str:
    """Say where the commands run, and which files they need."""
    notes = []
    if external.via:
        notes.append(say("Run etcdctl on {host}.", host=external.via))
    if external.has_ca or external.has_certificate:
        notes.append(say("Replace the file names with those of your TLS files."))
    return " ".join(map(translate, notes))


def member_list_for_terminal(cluster: ClusterPage, search_path: str | None) -> str:
    """Return `cluster.etcdctl`, with the bundled etcdctl if the PATH has none.

    Lines before it say if it needs a certificate, or works only on another machine.
    """
    command = cluster.etcdctl
    if not command:
        return ""
    is_remote = cluster.loopback_hosts or (cluster.external and cluster.external.via)
    if not is_remote and not shutil.which("etcdctl", path=search_path):
        command = _bundled_etcdctl() + command.removeprefix("etcdctl")
    if cluster.external:
        return f"{_describe_external(cluster.external)}\n{command}".lstrip()
    needs_files = say(
        "Clients need a certificate (etcdpanel certificate issue {name} app). In its "
        "folder:",
        name=cluster.name,
    )
    note = translate(needs_files) if _has_tls(cluster) else ""
    return "\n".join(filter(None, (_describe_loopback(cluster), note, command)))


def _has_tls(cluster: ClusterPage) -> bool:
    return any(url.startswith("https://") for url in cluster.client_urls)


def _wants_login(cluster: ClusterPage) -> bool:
    """Follow the last health check, unless the panel has read the setting since."""
    read = AuthObservation.objects.filter(cluster__name=cluster.name)
    if cluster.serving and cluster.seen_at:
        read = read.filter(seen_at__gt=cluster.seen_at)
    enabled = read.values_list("state__enabled", flat=True).first()
    return cluster.verdict.wants_login if enabled is None else bool(enabled)


def snippet_target(cluster: ClusterPage, *, wants_login: bool) -> Target:
    advertised = {url for member in cluster.members for url in member.client_urls}
    return Target(
        endpoints=cluster.client_endpoints,
        wants_login=wants_login,
        advertises_them=advertised.issuperset(cluster.client_urls),
    )


def _snippets(cluster: ClusterPage, *, wants_login: bool) -> tuple[SnippetView, ...]:
    target = snippet_target(cluster, wants_login=wants_login)
    return tuple(
        SnippetView(
            key=snippet.key,
            title=snippet.title,
            text=snippet.text,
            help=translate(snippet.help),
            uses_gateway=snippet.uses_gateway,
        )
        for snippet in client_snippets(target)
    )


def _describe_loopback(cluster: ClusterPage) -> str:
    """Say on which machine the endpoints work, unless it is any or the panel's."""
    if not cluster.loopback_hosts:
        return ""
    text = say(
        "These endpoints work only on {hosts}. Run clients there, forward the ports "
        "with ssh -L, or spread the cluster over several machines.",
        hosts=", ".join(cluster.loopback_hosts),
    )
    return translate(text)


def _bundled_etcdctl() -> str:
    """Return the quoted path of the bundled etcdctl, or "etcdctl" if it is missing.

    The package installs one, but not on the user's PATH.
    """
    bundled = Path(sysconfig.get_path("scripts")) / "etcdctl"
    return shlex.quote(str(bundled)) if bundled.is_file() else "etcdctl"


def put_and_get(etcdctl: str) -> str:
    # Joined by && so that a password prompt does not read the second line as its input.
    return f"{etcdctl} put hello world &&\n{etcdctl} get hello"


def _running_container(cluster: ClusterPage) -> tuple[str, str]:
    """Return the container and host of a started voter, or else of the first one."""
    row = find_cluster(cluster.name)
    spec = row.to_spec(row.members.all())
    started = {m.name for m in cluster.members if m.condition == MemberStatus.STARTED}
    voter = next((m for m in spec.voters if m.name in started), spec.voters[0])
    return spec.instance(voter), voter.host
