"""A certificate for servers on loopback."""

from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from clusters.pki.certificates import Subject, create_ca, issue


@dataclass(frozen=True)
class ServerCertificate:
    """The CA's PEM text, and the server's files."""

    ca: str
    file: Path
    key_file: Path


def write_certificate(folder: Path) -> ServerCertificate:
    now = datetime.now(UTC)
    ca = create_ca("cloud", now)
    pair = issue(ca, Subject(common_name="server", names=("127.0.0.1",)), now)
    written = ServerCertificate(ca.certificate, folder / "crt.pem", folder / "key.pem")
    written.file.write_text(pair.certificate)
    written.key_file.write_text(pair.key)
    return written
