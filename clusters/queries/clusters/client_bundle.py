"""The files that a client gets with a new certificate."""

import textwrap
from collections.abc import Iterator

from django.utils.translation import gettext as _

from clusters.core.tls.client_files import (
    CA_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    etcdctl_command,
)
from clusters.queries.clusters.client_commands import client_commands, put_and_get
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.tls.client_certificates import IssuedCertificate

README_FILE = "README.md"
BUNDLE_FILES = (CA_FILE, CERTIFICATE_FILE, KEY_FILE, README_FILE)


def client_bundle(cluster_name: str, issued: IssuedCertificate) -> dict[str, str]:
    """Return the contents of BUNDLE_FILES by name."""
    paragraphs = _readme(cluster_page(cluster_name), issued)
    return {
        CA_FILE: issued.ca,
        CERTIFICATE_FILE: issued.certificate,
        KEY_FILE: issued.key,
        README_FILE: "\n\n".join(filter(None, paragraphs)) + "\n",
    }


def _readme(cluster: ClusterPage, issued: IssuedCertificate) -> Iterator[str]:
    yield "# " + _("Client certificate %(name)s for %(cluster)s") % {
        "name": issued.name,
        "cluster": cluster.name,
    }
    yield _("Serial number %(serial)s, valid until %(date)s.") % {
        "serial": issued.serial,
        "date": f"{issued.expires_at:%Y-%m-%d %H:%M} UTC",
    }
    yield _("Keep client.key secret; the panel has no copy. Run these in this folder.")
    commands = client_commands(cluster)
    yield commands.note
    wants_login = commands.wants_login
    if cluster.client_endpoints and not (wants_login and issued.for_gateway):
        etcdctl = put_and_get(etcdctl_command(cluster.client_endpoints))
        yield from _section("etcdctl", etcdctl)
    for snippet in commands.snippets:
        if not wants_login or snippet.uses_gateway == issued.for_gateway:
            yield from _section(snippet.title, snippet.text, snippet.help)


def _section(title: str, code: str, advice: str = "") -> tuple[str, ...]:
    return f"## {title}", textwrap.fill(advice, 80), f"```\n{code}\n```"
