"""The TLS files of a member, and the flags that name them."""

from clusters.core.etcd.releases import Version
from clusters.core.tls_state import TlsState

# A certificate and its key share a file, so that they are replaced together.
SERVER_FILE = "server.pem"
PEER_FILE = "peer.pem"
# etcd reads these two only when it starts, and the others at every handshake.
CLIENT_CA_FILE = "client-ca.pem"
PEER_CA_FILE = "peer-ca.pem"
# In DER format: from 3.6 on, etcd refuses every client if it is PEM or missing.
CRL_FILE = "revoked.crl"

_SKIP_SAN_FLAG_IS_STABLE = Version(3, 6, 0)


def tls_flags(state: TlsState, version: str, folder: str) -> tuple[str, ...]:
    """Return the flags for mutual TLS with the files in `folder`; none without TLS.

    A member does not check the source address of its peers: behind Docker's proxy or
    NAT it is not theirs. It still demands a certificate of the cluster's own peer CA.
    """
    if not state.has_certificates:
        return ()
    release = Version.parse(version)
    prefix = "experimental-" if release and release < _SKIP_SAN_FLAG_IS_STABLE else ""
    return (
        f"--cert-file={folder}/{SERVER_FILE}",
        f"--key-file={folder}/{SERVER_FILE}",
        f"--trusted-ca-file={folder}/{CLIENT_CA_FILE}",
        f"--client-crl-file={folder}/{CRL_FILE}",
        "--client-cert-auth=true",
        f"--peer-cert-file={folder}/{PEER_FILE}",
        f"--peer-key-file={folder}/{PEER_FILE}",
        f"--peer-trusted-ca-file={folder}/{PEER_CA_FILE}",
        "--peer-client-cert-auth=true",
        f"--{prefix}peer-skip-client-san-verification=true",
    )
