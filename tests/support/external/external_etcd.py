"""etcd clusters that run without the panel."""

import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from clusters.core.external.settings import ConnectionSettings
from clusters.pki import certificates
from tests.support import dependencies
from tests.support.ports import free_ports
from tests.support.tls.tls_clients import ClientFiles, etcdctl
from tests.up.panels import until

ROOT_PASSWORD = "planted-root-password"


@dataclass
class EtcdProcess:
    """One member. `flags` may be changed before it is started again."""

    name: str
    url: str
    peer_url: str
    binary: Path
    folder: Path
    flags: list[str]
    process: subprocess.Popen[bytes] | None = None
    variables: Mapping[str, str] = field(default_factory=dict)
    metrics_url: str = ""

    def start(self) -> None:
        with (self.folder / "etcd.log").open("ab") as log:
            command = [self.binary, *self.flags]
            self.process = subprocess.Popen(
                command, env=self.variables, stdout=log, stderr=log
            )

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()


@dataclass
class ExternalEtcd:
    """A running cluster; `files` are a client's, if it requires mutual TLS."""

    line: str
    members: list[EtcdProcess]
    files: ClientFiles | None = None
    login: dict[str, str] = field(default_factory=dict)

    @property
    def urls(self) -> list[str]:
        return [member.url for member in self.members]

    @property
    def metrics_urls(self) -> dict[str, str]:
        return {member.url: member.metrics_url for member in self.members}

    @property
    def body(self) -> dict[str, Any]:
        """The connection fields of POST /external-clusters/."""
        fields: dict[str, Any] = {"endpoints": self.urls, **self.login}
        if self.files:
            trust = self.files.trust
            fields |= {"ca": trust.roots, "certificate": trust.cert, "key": trust.key}
        return fields

    @property
    def settings(self) -> ConnectionSettings:
        return ConnectionSettings(**self.body | {"endpoints": tuple(self.urls)})

    def etcdctl(self, *arguments: str) -> str:
        """Run etcdctl, which must succeed, and return its output."""
        done = self._run(*arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def succeeds(self, *arguments: str) -> bool:
        return self._run(*arguments).returncode == 0

    def wait_healthy(self) -> None:
        until(lambda: self.succeeds("endpoint", "health"))

    def enable_auth(self) -> None:
        self.etcdctl("user", "add", f"root:{ROOT_PASSWORD}")
        self.etcdctl("user", "grant-role", "root", "root")
        self.etcdctl("auth", "enable")
        self.login = {"user": "root", "password": ROOT_PASSWORD}

    def _run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        user = ["--user={user}:{password}".format(**self.login)] if self.login else []
        flags = [*user, "--dial-timeout=10s", "--command-timeout=30s"]
        return etcdctl(self.line, self.urls, self.files, *flags, *arguments)


@contextmanager
def running_etcd(  # noqa: PLR0913 (all but the folder are optional)
    folder: Path,
    size: int = 1,
    line: str = "3.6",
    *,
    tls: bool = False,
    names: Sequence[str] = (),
    flags: Sequence[str] = (),
    variables: Mapping[str, str] | None = None,
    metrics: str = "",
) -> Iterator[ExternalEtcd]:
    """Run a cluster on loopback; `flags` override the defaults of every member.

    `metrics` is the scheme of a metrics port. The client port then serves only gRPC.
    """
    files = write_certificates(folder / "pki") if tls else None
    members = [
        _build_member(folder / f"member{number}", name, line, files)
        for number, name in enumerate(names or [f"node-{n + 1}" for n in range(size)])
    ]
    peers = ",".join(f"{member.name}={member.peer_url}" for member in members)
    try:
        for member in members:
            member.flags += [f"--initial-cluster={peers}", *flags]
            if metrics:
                _listen_like_k3s(member, metrics)
            member.variables = variables or {}
            member.start()
        cluster = ExternalEtcd(line, members, files)
        cluster.wait_healthy()
        yield cluster
    finally:
        for member in members:
            member.kill()


def _listen_like_k3s(member: EtcdProcess, scheme: str) -> None:
    http_port, metrics_port = free_ports(2)
    member.metrics_url = f"{scheme}://127.0.0.1:{metrics_port}"
    member.flags += [
        f"--listen-client-http-urls={member.url.rpartition(':')[0]}:{http_port}",
        f"--listen-metrics-urls={member.metrics_url}",
    ]


def _build_member(
    folder: Path, name: str, line: str, files: ClientFiles | None
) -> EtcdProcess:
    folder.mkdir(parents=True)
    client_port, peer_port = free_ports(2)
    url = f"{'https' if files else 'http'}://127.0.0.1:{client_port}"
    peer_url = f"http://127.0.0.1:{peer_port}"
    flags = [
        *(f"--name={name}", f"--data-dir={folder}/data"),
        *(["--bcrypt-cost=4"] if line != "3.3" else []),
        *(f"--listen-client-urls={url}", f"--advertise-client-urls={url}"),
        *(
            f"--listen-peer-urls={peer_url}",
            f"--initial-advertise-peer-urls={peer_url}",
        ),
    ]
    if files:
        flags += [
            *("--client-cert-auth", f"--trusted-ca-file={files.ca}"),
            f"--cert-file={files.folder}/server.crt",
            f"--key-file={files.folder}/server.key",
        ]
    binary = dependencies.etcd_dir(line) / "etcd"
    return EtcdProcess(name, url, peer_url, binary, folder, flags)


def write_certificates(folder: Path) -> ClientFiles:
    folder.mkdir(parents=True)
    now = datetime.now(UTC)
    ca = certificates.create_ca("etcd-ca", now)
    (folder / "ca.crt").write_text(ca.certificate)
    for name, hosts in (("client", ()), ("server", ("127.0.0.1", "localhost"))):
        subject = certificates.Subject(common_name=name, names=hosts)
        pair = certificates.issue(ca, subject, now)
        (folder / f"{name}.crt").write_text(pair.certificate)
        (folder / f"{name}.key").write_text(pair.key)
    return ClientFiles(folder)
