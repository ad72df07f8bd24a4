"""The SSH key and TLS certificates of one set of machines."""

from dataclasses import dataclass
from pathlib import Path

from tests.machines.bed import execute

_NEW_CERTIFICATE = (
    *("openssl", "req", "-x509", "-config", "/dev/null", "-noenc", "-days", "3650"),
    *("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"),
)


@dataclass(frozen=True)
class Credentials:
    """Credentials stored in a folder."""

    folder: Path

    @property
    def key_file(self) -> Path:
        return self.folder / "id_ed25519"

    @property
    def public_key(self) -> str:
        return self.key_file.with_suffix(".pub").read_text()

    @property
    def tls(self) -> dict[str, str]:
        """Return the client's PEM texts, by their field names in POST /hosts/."""
        files = {"ca": "ca.pem", "certificate": "client.pem", "key": "client.key"}
        return {name: (self.folder / file).read_text() for name, file in files.items()}

    def create_ssh_key(self) -> None:
        execute(
            *("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "tests"),
            *("-f", self.key_file),
        )

    def create_authority(self) -> None:
        """Create the CA and the client certificate."""
        execute(
            *(*_NEW_CERTIFICATE, "-subj", f"/CN=machines-{self.folder.name}"),
            *("-addext", "basicConstraints=critical,CA:TRUE"),
            *("-addext", "keyUsage=critical,keyCertSign,cRLSign"),
            *("-keyout", self.folder / "ca.key", "-out", self.folder / "ca.pem"),
        )
        self._issue(self.folder / "client", "extendedKeyUsage=clientAuth")

    def issue_server_certificate(self, folder: Path, address: str) -> None:
        """Write ca.pem, server.pem and server.key to the folder."""
        (folder / "ca.pem").write_text(self.tls["ca"])
        self._issue(folder / "server", f"subjectAltName=IP:{address}")

    def _issue(self, stem: Path, extension: str) -> None:
        execute(
            *(*_NEW_CERTIFICATE, "-subj", f"/CN={stem.name}", "-addext", extension),
            *("-addext", "authorityKeyIdentifier=keyid"),
            *("-CA", self.folder / "ca.pem", "-CAkey", self.folder / "ca.key"),
            *("-keyout", stem.with_suffix(".key"), "-out", stem.with_suffix(".pem")),
        )
