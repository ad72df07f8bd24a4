"""The commands with which a new application writes its first key, by location."""

from dataclasses import dataclass, field, replace

from clusters.core.auth.applications import Login
from clusters.core.clients.locations import (
    ENABLE_HOST_NETWORK,
    HOST_NETWORK,
    ClientLocation,
)
from clusters.core.compose.images import looks_like_etcd, parse_service_image
from clusters.core.etcd.images import OFFICIAL_REPOSITORIES, full_reference
from clusters.core.text import NOTHING, join_sentences, say
from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.first_write import (
    PASSWORD_FILE,
    container_etcdctl,
    local_etcdctl,
    put_key,
    save_files,
)
from clusters.core.tls.snippets.shell import INSTALL_ETCDCTL
from clusters.queries.applications import AddedApplication
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_commands import (
    find_bundled_etcdctl,
    snippet_target,
)
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.clusters.locations import load_machines
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class PasteBlock:
    """Commands that save the credentials, which they contain, and write a key."""

    location: str
    text: str = field(repr=False)
    help: str


def paste_blocks(cluster: ClusterPage, added: AddedApplication) -> list[PasteBlock]:
    """Return a block for each location from which the credentials can connect."""
    files = {PASSWORD_FILE: added.password} if added.password else {}
    if issued := added.certificate:
        files |= {
            CA_FILE: issued.ca,
            CERTIFICATE_FILE: issued.certificate,
            KEY_FILE: issued.key,
        }
    what = say(
        "Paste this into a shell, in an empty folder. It saves {files}, which only you "
        "can read, writes the key {key}, and prints OK.",
        files=", ".join(files),
        key=added.application.example_key,
    )
    container = say("It starts a container for that.")
    if cluster.require_locations().container.network == HOST_NETWORK:
        way = say("The container must use the host's network.")
        container = join_sentences(container, way, ENABLE_HOST_NETWORK)
    needs = {
        ClientLocation.MACHINE: NOTHING,
        ClientLocation.CONTAINER: container,
        ClientLocation.REMOTE: INSTALL_ETCDCTL,
    }
    return [
        PasteBlock(
            location=location.value,
            text=f"{save_files(files)} &&\n{command}",
            help=translate(join_sentences(what, needs[location])),
        )
        for location in ClientLocation
        if (command := first_write_command(cluster, added, location))
    ]


def first_write_command(
    cluster: ClusterPage, added: AddedApplication, location: str
) -> str:
    """Return the command for the folder with the credentials, or "" if none works.

    It takes a password from the variable ETCD_PASSWORD.
    """
    application = added.application
    view = cluster.require_locations().get(location)
    if not view.urls or not application.can_write:
        return ""
    # While authentication is off, etcdctl would log a warning about the password.
    wants_login = application.login == Login.PASSWORD and added.is_enforced
    target = replace(
        snippet_target(cluster, wants_login=wants_login, view=view),
        key=application.example_key,
        user=application.name,
    )
    if target.has_tls and added.certificate is None:  # TLS is being enabled
        return ""
    if location == ClientLocation.CONTAINER and view.network:
        etcdctl = container_etcdctl(target, view.network, _choose_image(cluster.name))
    else:
        bundled = find_bundled_etcdctl()
        etcdctl = local_etcdctl(str(bundled.parent) if bundled else "")
    return put_key(etcdctl, target)


def _choose_image(cluster_name: str) -> str:
    """Return an image with etcdctl: that of the members, if they are containers."""
    cluster = find_cluster(cluster_name)
    repositories = (host.image_repository for host in load_machines(cluster).values())
    repository = next(filter(None, repositories), OFFICIAL_REPOSITORIES[0])
    is_etcd = looks_like_etcd(parse_service_image(cluster.image, repository))
    return full_reference(cluster.image if is_etcd else "", repository, cluster.version)
