"""A cluster's endpoints for pages and commands that show only one location."""

import shlex
import shutil
import sysconfig
from dataclasses import dataclass
from pathlib import Path

from clusters.core.text import say
from clusters.core.tls.client_files import etcdctl_command, format_endpoints
from clusters.core.tls.snippets import Target
from clusters.models import AuthObservation
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.clusters.locations import LocationView
from clusters.queries.external.details import ExternalView
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientCommands:
    """The endpoints of the main location, and etcdctl with its flags for them.

    `note` says where they work, or why there are none.
    """

    endpoints: str
    etcdctl: str
    note: str
    has_tls: bool
    wants_login: bool

    @property
    def endpoint_list(self) -> list[str]:
        return self.endpoints.split(",")


def client_commands(cluster: ClusterPage) -> ClientCommands:
    """Return the details; with a password instead of TLS, etcdctl prompts for it."""
    if external := cluster.external:
        return ClientCommands(
            endpoints=format_endpoints(cluster.client_endpoints),
            etcdctl=external.etcdctl,
            note=_describe_external(external),
            has_tls=_has_tls(cluster),
            wants_login=bool(external.user),
        )
    view, wants_login = main_location(cluster), _wants_login(cluster)
    return ClientCommands(
        endpoints=format_endpoints(view.endpoints),
        etcdctl=etcdctl_command(view.endpoints, wants_login=wants_login),
        note=describe_location(view),
        has_tls=_has_tls(cluster),
        wants_login=wants_login,
    )


def main_location(cluster: ClusterPage) -> LocationView:
    """Return the location of a managed cluster's own `endpoints`."""
    locations = cluster.require_locations()
    is_remote = locations.remote.endpoints == cluster.client_endpoints
    return locations.remote if is_remote else locations.machine


def describe_location(view: LocationView) -> str:
    """Say where the endpoints work, or why there are none."""
    if not view.urls:
        return translate(say("{first} {then}", first=view.reason, then=view.cure))
    return view.note or translate(say("These endpoints also work on other machines."))


def snippet_target(
    cluster: ClusterPage, *, wants_login: bool, view: LocationView | None = None
) -> Target:
    """Return the cluster as clients see it from a location, by default the main one."""
    view = view or main_location(cluster)
    return Target(
        endpoints=view.endpoints,
        wants_login=wants_login,
        advertises_them=view.allows_auto_sync,
    )


def member_list_for_terminal(cluster: ClusterPage, search_path: str | None) -> str:
    """Return the command that lists the members, after lines on where to run it.

    It names the bundled etcdctl if the PATH has none, unless it runs elsewhere.
    """
    commands = client_commands(cluster)
    if not commands.endpoints:
        return commands.note
    if commands.has_tls and cluster.is_managed:  # it needs no files
        command = f"etcdpanel etcdctl {cluster.name} member list -w table"
        return f"{commands.note}\n{command}"
    command = f"{commands.etcdctl} member list -w table"
    is_elsewhere = cluster.external.via if cluster.external else cluster.loopback_hosts
    is_missing = not is_elsewhere and not shutil.which("etcdctl", path=search_path)
    if is_missing and (bundled := find_bundled_etcdctl()):
        command = shlex.quote(str(bundled)) + command.removeprefix("etcdctl")
    return "\n".join(filter(None, (commands.note, command)))


def _describe_external(external: ExternalView) -> str:
    """Say where the commands run, and which files they need."""
    notes = []
    if external.via:
        notes.append(say("Run etcdctl on {host}.", host=external.via))
    if external.has_ca or external.has_certificate:
        notes.append(say("Replace the file names with those of your TLS files."))
    return " ".join(map(translate, notes))


def _has_tls(cluster: ClusterPage) -> bool:
    return any(url.startswith("https://") for url in cluster.client_urls)


def _wants_login(cluster: ClusterPage) -> bool:
    """Follow the last health check, unless the panel has read the setting since."""
    read = AuthObservation.objects.filter(cluster__name=cluster.name)
    if cluster.serving and cluster.seen_at:
        read = read.filter(seen_at__gt=cluster.seen_at)
    enabled = read.values_list("state__enabled", flat=True).first()
    return cluster.verdict.wants_login if enabled is None else bool(enabled)


def find_bundled_etcdctl() -> Path | None:
    """Return the etcdctl that the package installs, which is not on the user's PATH."""
    bundled = Path(sysconfig.get_path("scripts")) / "etcdctl"
    return bundled if bundled.is_file() else None
