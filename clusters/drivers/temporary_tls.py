"""Single-use TLS files for a member that is started on a snapshot or a copy.

etcd takes a client certificate's common name as the user, and a database with
authentication always has a root user. So the member admits the panel without a
password, whichever users and CAs the data was used with.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from clusters.core.etcd.access import Trust
from clusters.core.spec import LOOPBACK
from clusters.core.tls.names import PANEL_COMMON_NAME

CA_FILE, LEAF_FILE = "trial-ca.pem", "trial.pem"
# The host's clock may be wrong by this much in either direction.
_CLOCK_ERROR = timedelta(days=2 * 365)


@dataclass(frozen=True, slots=True)
class TemporaryTls:
    """A CA whose key is discarded, and one certificate for server and client."""

    trust: Trust

    @property
    def files(self) -> dict[str, str]:
        return {CA_FILE: self.trust.roots, LEAF_FILE: self.trust.cert + self.trust.key}


def create_temporary_tls() -> TemporaryTls:
    from clusters.pki.certificates import Subject, create_ca, issue

    start = datetime.now(UTC) - _CLOCK_ERROR
    ca = create_ca("temporary member", start)
    subject = Subject(common_name=PANEL_COMMON_NAME, names=(LOOPBACK, "localhost"))
    leaf = issue(ca, subject, start, 2 * _CLOCK_ERROR)
    return TemporaryTls(
        Trust(roots=ca.certificate, cert=leaf.certificate, key=leaf.key)
    )


def member_tls_flags(folder: str, prefix: str = "") -> tuple[str, ...]:
    """Return etcd's flags for the client port, or with "peer-" for the peer port."""
    return (
        f"--{prefix}cert-file={folder}/{LEAF_FILE}",
        f"--{prefix}key-file={folder}/{LEAF_FILE}",
        f"--{prefix}trusted-ca-file={folder}/{CA_FILE}",
        f"--{prefix}client-cert-auth=true",
    )


def etcdctl_tls_flags(folder: str) -> tuple[str, ...]:
    return (
        f"--cacert={folder}/{CA_FILE}",
        f"--cert={folder}/{LEAF_FILE}",
        f"--key={folder}/{LEAF_FILE}",
    )
