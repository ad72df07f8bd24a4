"""Client certificates from a real panel, and etcdctl with them."""

import atexit
import functools
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from clusters.core.etcd.access import Trust
from tests.support import dependencies

COMMAND_SECONDS = 120


@dataclass(frozen=True)
class ClientFiles:
    """A folder with ca.crt, client.crt and client.key."""

    folder: Path
    serial: str = ""

    @property
    def ca(self) -> Path:
        return self.folder / "ca.crt"

    @property
    def certificate(self) -> Path:
        return self.folder / "client.crt"

    @property
    def key(self) -> Path:
        return self.folder / "client.key"

    @property
    def etcdctl_flags(self) -> list[str]:
        return [
            f"--cacert={self.ca}",
            f"--cert={self.certificate}",
            f"--key={self.key}",
        ]

    @property
    def trust(self) -> Trust:
        return Trust(
            roots=self.ca.read_text(),
            cert=self.certificate.read_text(),
            key=self.key.read_text(),
        )


def issue(
    panel_client: Any, cluster: str, name: str = "app", **fields: Any
) -> ClientFiles:
    """Issue a certificate through REST; `fields` are `for_gateway` and `days`."""
    path = f"/clusters/{cluster}/certificates/"
    status, answer = panel_client.ask("POST", path, {"name": name, **fields})
    assert status == 201, answer
    files = ClientFiles(Path(tempfile.mkdtemp(dir=_parent_folder())), answer["serial"])
    files.ca.write_text(answer["ca"])
    files.certificate.write_text(answer["certificate"])
    files.key.touch(mode=0o600)
    files.key.write_text(answer["key"])
    return files


def revoke(
    panel_client: Any, cluster: str, files: ClientFiles, *, restart: bool = False
) -> None:
    """Revoke a certificate. The members get the list a moment later."""
    path = f"/clusters/{cluster}/certificates/{files.serial}/revoke/"
    body = None if restart else {"no_restart": True}
    status, answer = panel_client.ask("POST", path, body)
    assert status == 200, answer


def etcdctl(
    line: str,
    endpoints: str | Sequence[str],
    files: ClientFiles | None,
    *arguments: str,
) -> subprocess.CompletedProcess[str]:
    """Run the etcdctl of a minor version once, whatever its exit status.

    Endpoints without a scheme get https if there are `files`, otherwise http.
    """
    scheme = "https" if files else "http"
    given = endpoints.split(",") if isinstance(endpoints, str) else endpoints
    urls = ",".join(one if "://" in one else f"{scheme}://{one}" for one in given)
    flags = files.etcdctl_flags if files else []
    binary = dependencies.etcd_dir(line) / "etcdctl"
    return subprocess.run(
        [binary, f"--endpoints={urls}", *flags, *arguments],
        env={"ETCDCTL_API": "3"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=COMMAND_SECONDS,
        check=False,
    )


@functools.cache
def _parent_folder() -> str:
    folder = tempfile.mkdtemp(prefix="etcdpanel-clients-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder
