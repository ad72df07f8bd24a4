"""The etcdctl command line for an external cluster."""

import shlex
from collections.abc import Sequence

from clusters.core.etcd.access import Endpoint
from clusters.core.tls.client_files import (
    CA_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    format_endpoints,
)


def external_etcdctl(
    urls: Sequence[str], *, has_ca: bool, has_certificate: bool, user: str
) -> str:
    """Return etcdctl with its connection flags; it prompts for a password."""
    endpoints = [Endpoint.from_url(url) for url in urls]
    secure = [one for one in endpoints if one.scheme == "https"]  # it cannot mix
    words = ["etcdctl", f"--endpoints={format_endpoints(secure or endpoints)}"]
    if secure and has_ca:
        words.append(f"--cacert={CA_FILE}")
    if secure and has_certificate:
        words += [f"--cert={CERTIFICATE_FILE}", f"--key={KEY_FILE}"]
    if user:
        words.append(f"--user={user}")
    return shlex.join(words)
