"""Where common installers keep the certificates that an etcd client needs."""

from typing import NamedTuple


class InstallerFiles(NamedTuple):
    """The folder on an etcd machine, and the names of the files in it."""

    name: str
    folder: str
    ca: str
    certificate: str
    key: str

    @property
    def paths(self) -> tuple[str, ...]:
        """Return the paths of the CA, the certificate and the key."""
        return tuple(
            self.folder + name for name in (self.ca, self.certificate, self.key)
        )


KUBEADM = InstallerFiles(
    "kubeadm",
    "/etc/kubernetes/pki/etcd/",
    *("ca.crt", "healthcheck-client.crt", "healthcheck-client.key"),
)
KUBESPRAY = InstallerFiles(
    "kubespray", "/etc/ssl/etcd/ssl/", "ca.pem", "admin-HOST.pem", "admin-HOST-key.pem"
)
AUTOBASE = InstallerFiles(
    "Autobase", "/etc/etcd/tls/", "ca.crt", "server.crt", "server.key"
)
_RANCHER_FILES = ("server-ca.crt", "client.crt", "client.key")
K3S = InstallerFiles("k3s", "/var/lib/rancher/k3s/server/tls/etcd/", *_RANCHER_FILES)
RKE2 = InstallerFiles("RKE2", "/var/lib/rancher/rke2/server/tls/etcd/", *_RANCHER_FILES)
INSTALLERS = (KUBEADM, K3S, RKE2, KUBESPRAY, AUTOBASE)
