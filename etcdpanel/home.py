"""The panel's home folder (ETCDPANEL_HOME), which holds its local state."""

import errno
import os
import secrets
from dataclasses import dataclass
from pathlib import Path

from etcdpanel import env, installation

ROOT = installation.ROOT
NO_BROKER_URL = "redis://127.0.0.1:1/0"


@dataclass(frozen=True)
class Home:
    """The paths under ETCDPANEL_HOME."""

    path: Path

    @property
    def secret_key(self) -> Path:
        return self.path / "secret_key"

    @property
    def previous_keys(self) -> Path:
        """The file with the secret keys that were rotated out, one per line."""
        return self.path / "secret_key.previous"

    @property
    def script(self) -> Path:
        """The `etcdpanel` command for this home, where the PATH has none."""
        return self.path / "bin/etcdpanel"

    @property
    def lock(self) -> Path:
        return self.run / "lock"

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
        """The file in which the launcher records the broker's URL for shell
        commands.
        """
        return self.run / "broker_url"

    @property
    def command_socket(self) -> Path:
        """The socket on which a web process accepts local commands."""
        return self.run / "commands.sock"

    @property
    def command_lock(self) -> Path:
        return self.run / "commands.lock"

    @property
    def worker_heartbeat(self) -> Path:
        """The file that the worker touches for each task, showing that it consumes."""
        return self.run / "worker_pulse"

    def embedded_broker_url(self) -> str:
        """Return the embedded broker's URL.

        If this home has none, return an address at which nothing listens: enqueuing
        fails immediately, and the sweep of the next panel to start finds the operation.
        """
        if not self.broker_url.exists():
            return NO_BROKER_URL
        return self.broker_url.read_text(encoding="utf-8").strip()

    def is_closed(self) -> bool:
        """Return whether the folder exists, but this process may not open it."""
        return os.access(self.path, os.F_OK) and not os.access(self.path, os.X_OK)

    def create(self) -> None:
        """Create the folders owner-only: they hold keys, the database and member
        data.
        """
        try:
            _make_folder(self.path)
            self.path.chmod(0o700)
            for folder in (self.run, self.logs, self.broker, self.static):
                folder.mkdir(mode=0o700, exist_ok=True)
        except OSError as error:
            env.raise_invalid(
                f"ETCDPANEL_HOME={self.path} cannot be used: {error.strerror}"
            )


def from_environment() -> Home:
    return Home(env.folder("ETCDPANEL_HOME", default=installation.default_home()))


def write_private(path: Path, content: str, *, mode: int = 0o600) -> None:
    """Atomically and durably write a file that only its owner can read."""
    _make_folder(path.parent)
    temporary = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(content)
            file.flush()
            os.fsync(descriptor)
        temporary.replace(path)
    finally:  # also after a full disk
        temporary.unlink(missing_ok=True)
    sync(path.parent)


def _make_folder(folder: Path) -> None:
    missing = [path for path in (folder, *folder.parents) if not path.exists()]
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for created in missing:
        sync(created.parent)


def sync(path: Path) -> None:
    """Fsync a file, or a folder's entries. The launcher cannot use `clusters.disk`."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
    except PermissionError:  # a folder above the home may be writable but not readable
        return
    try:
        os.fsync(descriptor)
    except OSError as error:
        if error.errno != errno.EINVAL:  # some file systems cannot sync a folder
            raise
    finally:
        os.close(descriptor)


def read_lines(path: Path) -> list[str]:
    """Return the lines of a file; none if this process cannot read it."""
    try:
        return path.read_text(encoding="utf-8").splitlines()
    except OSError:
        return []


def get_or_create_secret(path: Path) -> str:
    """Return the secret in this file, generating it on first use.

    Web, worker and beat may race. Unlike a rename, a hard link fails if another process
    was first, so all of them read the same secret.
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
        sync(path.parent)
    return path.read_text(encoding="utf-8").strip()
