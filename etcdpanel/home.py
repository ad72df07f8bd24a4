"""The folder where a panel keeps what it must remember on this machine."""

import os
import secrets
from dataclasses import dataclass
from pathlib import Path

from etcdpanel import env, installation

ROOT = installation.ROOT


@dataclass(frozen=True)
class Home:
    """Where each thing lies below ETCDPANEL_HOME."""

    path: Path

    @property
    def secret_key(self) -> Path:
        return self.path / "secret_key"

    @property
    def database(self) -> Path:
        return self.path / "panel.sqlite3"

    @property
    def static(self) -> Path:
        return self.path / "static"

    @property
    def broker(self) -> Path:
        return self.path / "broker"

    @property
    def run(self) -> Path:
        return self.path / "run"

    @property
    def logs(self) -> Path:
        return self.path / "log"

    @property
    def broker_url(self) -> Path:
        """Written by the launcher, so that a shell finds the running broker."""
        return self.run / "broker_url"

    @property
    def worker_heartbeat(self) -> Path:
        """Touched by the worker at each task: alive *and* consuming."""
        return self.run / "worker_pulse"

    def embedded_broker_url(self) -> str:
        """Where the embedded broker listens, if this home has one.

        If not, nothing listens at this address: a ring is refused at once, and
        the sweep of the panel that starts next finds the operation.
        """
        if not self.broker_url.exists():
            return "redis://127.0.0.1:1/0"
        return self.broker_url.read_text(encoding="utf-8").strip()

    def create(self) -> None:
        """For the owner only: it holds keys, the database and members' data."""
        try:
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            self.path.chmod(0o700)
            for folder in (self.run, self.logs, self.broker, self.static):
                folder.mkdir(mode=0o700, exist_ok=True)
        except OSError as error:
            env.raise_invalid(
                f"ETCDPANEL_HOME={self.path} cannot be used: {error.strerror}"
            )


def from_environment() -> Home:
    return Home(env.folder("ETCDPANEL_HOME", default=installation.default_home()))


def write_private(path: Path, content: str) -> None:
    """Replace a file that only its owner may read, never half-written."""
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(content)
        temporary.replace(path)
    finally:  # a full disk leaves none either
        temporary.unlink(missing_ok=True)


def get_or_create_secret(path: Path) -> str:
    """The secret of this file, made at first use.

    Web, worker and beat may ask at the same moment: a link, unlike a rename,
    fails when another was first, and then all read the first one's.
    """
    if not path.exists():
        temporary = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
        write_private(temporary, secrets.token_urlsafe(48))
        try:
            os.link(temporary, path)
        except FileExistsError:
            pass
        finally:
            temporary.unlink()
    return path.read_text(encoding="utf-8").strip()
