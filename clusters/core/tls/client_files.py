"""The names of a client's TLS files, and etcdctl commands that use them."""

from collections.abc import Iterable

from clusters.core.etcd.access import Endpoint

CA_FILE = "ca.crt"
CERTIFICATE_FILE = "client.crt"
KEY_FILE = "client.key"


def format_endpoints(endpoints: Iterable[Endpoint]) -> str:
    """Join endpoints for a client: URLs with TLS, otherwise HOST:PORT."""
    return ",".join(e.url if e.scheme == "https" else e.address for e in endpoints)


def etcdctl_command(
    endpoints: Iterable[Endpoint],
    *,
    wants_login: bool = False,
) -> str:
    """Return etcdctl with its connection flags, for a folder with a client's files.

    With TLS, the certificate names the user; otherwise etcdctl asks for a password.
    """
    given = tuple(endpoints)
    # While TLS is being enabled, only some members may have it; etcdctl cannot mix.
    secure = tuple(one for one in given if one.scheme == "https")
    command = f"etcdctl --endpoints={format_endpoints(secure or given)}"
    if secure:
        return (
            f"{command} --cacert={CA_FILE} --cert={CERTIFICATE_FILE} --key={KEY_FILE}"
        )
    return f"{command} --user=root" if wants_login else command
