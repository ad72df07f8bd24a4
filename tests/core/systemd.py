"""Parse and run systemd unit files on a machine without systemd."""

import shlex
import subprocess
from pathlib import Path

from tests.discovery_services.program import Program, clean_environment

# Bind-mount over the folders that a unit uses, for this process only.
PRIVATE_MOUNTS = (
    "unshare",
    "--mount",
    "sh",
    "-ec",
    'mount --bind "$0" /usr/local/bin; mount --bind "$1" /var/lib; shift; exec "$@"',
)


class Unit:
    """One service; `before` prefixes each command, e.g. with `PRIVATE_MOUNTS`."""

    def __init__(self, file: Path, *before: str | Path, **environment: str) -> None:
        self.file = file
        self.before = before
        self.environment = environment
        (start,) = self.values("ExecStart")
        log = file.with_suffix(".log")
        self.program = Program([*before, *split_command(start)], log, **environment)

    def values(self, key: str) -> list[str]:
        lines = self.file.read_text().splitlines()
        return [line.partition("=")[2] for line in lines if line.startswith(f"{key}=")]

    def start(self) -> None:
        """Run ExecStartPre, allowing failure where prefixed with "-", then
        ExecStart.
        """
        for line in self.values("ExecStartPre"):
            done = self._run(line.removeprefix("-"))
            assert line.startswith("-") or done.returncode == 0, done.stderr
        self.program.start()

    def stop(self) -> None:
        for line in self.values("ExecStop"):
            self._run(line)
        self.program.stop()

    def _run(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*map(str, self.before), *split_command(line)],
            env={**clean_environment(), **self.environment},
            capture_output=True,
            text=True,
            check=False,
        )


def split_command(line: str) -> list[str]:
    """Split a command as systemd does: no shell, `%%` and `$$` unescaped."""
    return [word.replace("%%", "%").replace("$$", "$") for word in shlex.split(line)]


def verify_units(files: list[Path], *before: str | Path) -> str:
    """Return the output of `systemd-analyze verify`, empty for valid units."""
    done = subprocess.run(
        [*map(str, before), "systemd-analyze", "verify", *map(str, files)],
        capture_output=True,
        text=True,
        check=False,
    )
    return done.stdout + done.stderr
