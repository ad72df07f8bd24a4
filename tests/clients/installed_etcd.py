"""etcd on systemd machines, with the files and paths of an installer.

kubeadm writes its own manifest. A loop that follows it stands in for the kubelet.
"""

import json
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from clusters.pki import certificates
from tests import dependencies
from tests.external_etcd import ExternalEtcd
from tests.external_repair import programs
from tests.machines.machine import Machine
from tests.tls_clients import ClientFiles

_CONFIGS = {
    "autobase": "/etc/etcd/etcd.conf",
    "debian": "/etc/default/etcd",
    "kubespray": "/etc/etcd.env",
}
_UNIT = """[Service]
Type=notify
User={user}
Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile={config}
ExecStart=/usr/local/bin/etcd
Restart=always
RestartSec=2
[Install]
WantedBy=multi-user.target
"""
_KUBELET = r"""pod=/etc/kubernetes/manifests/etcd.yaml
while sleep 1; do
  [ -f $pod ] || continue
  etcd $(sed -n 's/^    - --/--/p' $pod) &
  while [ -f $pod ] && kill -0 $!; do sleep 1; done
  kill $!; wait
done
"""


@dataclass
class Member:
    machine: Machine
    name: str
    url: str
    peer_url: str


class InstalledEtcd(ExternalEtcd):
    """A cluster with mutual TLS for clients and peers, except for Debian's."""

    def __init__(self, machines, installer: str, line: str, folder: Path) -> None:
        self.installer = installer
        scheme = "http" if installer == "debian" else "https"
        members = [
            Member(m, m.name, *(f"{scheme}://{m.address}:{p}" for p in (2379, 2380)))
            for m in machines
        ]
        super().__init__(line, members)
        now = datetime.now(UTC)
        ca = certificates.create_ca("etcd-ca", now)
        # With authentication on, Patroni's gateway refuses a common name.
        subject = certificates.Subject(
            common_name="" if installer == "autobase" else "root",
            names=("127.0.0.1", *(machine.address for machine in machines)),
        )
        pair = certificates.issue(ca, subject, now)
        self._pems = (ca.certificate, pair.certificate, pair.key)
        if scheme == "https":
            self.files = files = ClientFiles(folder)
            for file, pem in zip(
                (files.ca, files.certificate, files.key), self._pems, strict=True
            ):
                file.write_text(pem)
        for member in members:
            self.install(member)
        start = (
            "mv /etc/kubernetes/stopped-manifests/* /etc/kubernetes/manifests/"
            if installer == "kubeadm"
            else "systemctl enable --now --no-block etcd"
        )
        for machine in machines:
            machine.run(start)
        self.wait_healthy()

    def install(self, member: Member) -> None:
        """Install etcd with the settings of the first bootstrap, and leave it off."""
        for program in programs(self.line):
            member.machine.upload(program, f"/usr/local/bin/{program.name}")
        member.machine.run("useradd -r etcd; install -d -m 700 -o etcd /var/lib/etcd")
        peers = [f"{each.name}={each.peer_url}" for each in self.members]
        if self.installer == "kubeadm":
            self._install_pod(member, ",".join(peers))
        else:
            self._install_unit(member, peers)

    def _install_unit(self, member: Member, peers: list[str]) -> None:
        is_kubespray = self.installer == "kubespray"
        settings = {
            "LISTEN_CLIENT_URLS": member.url,
            "ADVERTISE_CLIENT_URLS": member.url,
            "LISTEN_PEER_URLS": member.peer_url,
            "INITIAL_ADVERTISE_PEER_URLS": member.peer_url,
            "INITIAL_CLUSTER": ("," if self.files else ",\\\n").join(peers),
            "INITIAL_CLUSTER_STATE": "new",
        }
        if self.files:
            settings |= {"NAME": member.name, "DATA_DIR": "/var/lib/etcd"}
            folder, names = "/etc/etcd/tls", ("ca.crt", "server.crt", "server.key")
            if is_kubespray:
                folder, admin = "/etc/ssl/etcd/ssl", f"admin-{member.name}"
                names = ("ca.pem", f"{admin}.pem", f"{admin}-key.pem")
            ca, cert, key = self._write_pems(member, folder, names)
            tls = {"TRUSTED_CA_FILE": ca, "CERT_FILE": cert, "KEY_FILE": key}
            tls["CLIENT_CERT_AUTH"] = "true"
            settings |= tls | {f"PEER_{name}": value for name, value in tls.items()}
        mark, user = ("", "root") if is_kubespray else ('"', "etcd")
        lines = (f"ETCD_{key}={mark}{value}{mark}\n" for key, value in settings.items())
        config = _CONFIGS[self.installer]
        _write(member, config, "".join(lines))
        unit = _UNIT.format(user=user, config=config)
        _write(member, "/etc/systemd/system/etcd.service", unit)

    def _install_pod(self, member: Member, peers: str) -> None:
        for name in ("server", "peer", "healthcheck-client"):
            names = ("ca.crt", f"{name}.crt", f"{name}.key")
            self._write_pems(member, "/etc/kubernetes/pki/etcd", names)
        machine, api = member.machine, {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        flags = [{"name": "initial-cluster", "value": peers}]
        documents = (
            {
                "kind": "InitConfiguration",
                "localAPIEndpoint": {"advertiseAddress": machine.address},
            },
            {
                "kind": "ClusterConfiguration",
                "kubernetesVersion": "v1.34.3",
                "etcd": {"local": {"extraArgs": flags}},
            },
        )
        config = "\n---\n".join(json.dumps(api | each) for each in documents)
        _write(member, "/root/kubeadm.yaml", config)
        _write(member, "/root/kubelet.sh", _KUBELET)
        kubeadm = dependencies.kube_apiserver().resolve().with_name("kubeadm")
        machine.upload(kubeadm, "/usr/local/bin/kubeadm")
        machine.run(
            "set -e; kubeadm init phase etcd local --config /root/kubeadm.yaml;"
            " cd /etc/kubernetes; mv manifests stopped-manifests; mkdir manifests;"
            " systemd-run --unit=kubelet bash /root/kubelet.sh"
        )

    def _write_pems(self, member: Member, folder: str, names) -> list[str]:
        paths = [f"{folder}/{name}" for name in names]
        for path, pem in zip(paths, self._pems, strict=True):
            _write(member, path, pem)
        return paths


def _write(member: Member, path: str, text: str) -> None:
    member.machine.run(f"mkdir -p {Path(path).parent}; cat >{path}", stdin=text)
