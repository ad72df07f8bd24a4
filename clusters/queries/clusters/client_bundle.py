"""The files that a client gets with a new certificate."""

import textwrap
from collections.abc import Iterator

from django.utils.translation import gettext as _

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.queries.clusters.client_commands import describe_location, main_location
from clusters.queries.clusters.credential_examples import certificate_examples
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.tls.client_certificates import IssuedCertificate

README_FILE = "README.md"
BUNDLE_FILES = (CA_FILE, CERTIFICATE_FILE, KEY_FILE, README_FILE)
_WIDTH = 80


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
    found = certificate_examples(cluster, issued)
    main = found.get(main_location(cluster).location)
    for place in found.locations:
        notes = [describe_location(place.access)]
        if place.endpoints:
            notes = [f"`{place.endpoints}`", *notes, place.auto_sync_note]
        yield f"- **{place.title}**\n" + textwrap.indent("\n".join(notes).strip(), "  ")
    if main.endpoints:
        yield _("The examples use `%s`.") % main.endpoints
    for example in main.examples:
        yield f"## {example.title}"
        yield textwrap.fill(example.help, _WIDTH)
        yield f"```\n{example.text}\n```"
