"""Running the driver's shell scripts on a machine, one SSH command each.

A script travels on standard input, with its values as quoted variables. No value
becomes code, and none appears in a process list, or in sudo's log unless that records
input (`log_input`).
"""

import functools
import hashlib
import re
import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from clusters.core.hosts.systemd_layout import mount_record, volumes_dir
from clusters.disk import translate_os_errors
from clusters.drivers import fence
from clusters.drivers.base import StopCheck
from clusters.drivers.ssh import SshConnection
from clusters.drivers.systemd import errors
from clusters.drivers.systemd.data_folder import GUARD
from clusters.drivers.systemd.prelude import PRELUDE

TIMEOUT_SECONDS = 30.0
_LOCK_SECONDS = 20
# `read` fails on a truncated line, so half a script never runs. The comment names the
# script in sudo's log.
_LOADER = 'IFS= read -r s && eval "$(printf %b "$s")" # etcdpanel '
_REPORT = re.compile(r"^@(\w+) (.*)$", re.MULTILINE)
# Makes the estimate of the machine's uptime a lower bound although clocks drift.
_CLOCK_RATE = 0.999
_MAX_ATTEMPTS = 3

# A sequence becomes the script's arguments, "$@".
Values = Mapping[str, str | int | Sequence[str]]


class Script(NamedTuple):
    """POSIX shell code that may use the functions of the prelude.

    Without `root` it runs as the login, which keeps sudo's log short, and is repeated
    as root if it calls `need_root`.
    """

    name: str
    text: str
    root: bool = True


@dataclass(frozen=True, kw_only=True, slots=True)
class Transfer:
    """The file that a script can `receive`, and the one that stores its output.

    `progress` gets the number of bytes uploaded.
    """

    upload: Path | None = None
    download: Path | None = None
    progress: Callable[[int], None] | None = None
    stop: StopCheck | None = None


class Output:
    """The values that a script reported, by key."""

    def __init__(self, text: str) -> None:
        self._values: dict[str, list[str]] = {}
        for key, value in _REPORT.findall(text.replace("\0", "")):
            self._values.setdefault(key, []).append(value)

    def all(self, key: str) -> list[str]:
        return self._values.get(key, [])

    def one(self, key: str) -> str:
        return next(iter(self.all(key)), "")


class _Clock(NamedTuple):
    """A machine's uptime in hundredths of a second, and when the panel received it."""

    boot: str
    uptime: int
    received_at: float

    def estimate(self) -> int:
        elapsed = time.monotonic() - self.received_at
        return self.uptime + int(elapsed * 100 * _CLOCK_RATE)


_NO_TRANSFER = Transfer()
_READ_CLOCK = Script("read-clock", "", root=False)


class RemoteShell:
    """The shell of one machine. An empty `identity` accepts any machine ID."""

    def __init__(
        self, ssh: SshConnection, identity: str = "", data_folder: str = ""
    ) -> None:
        self.ssh = ssh
        self.data_folder = data_folder
        self._identity = identity
        self._clock = _Clock("", 0, 0.0)

    @property
    def boot(self) -> str:
        """Return the machine's boot ID as of the last script."""
        return self._clock.boot

    def run(
        self,
        script: Script,
        values: Values | None = None,
        *,
        timeout: float = TIMEOUT_SECONDS,
        transfer: Transfer = _NO_TRANSFER,
    ) -> Output:
        """Run a script; raise BackendError unless it succeeds."""
        if script.root and not self.boot:
            self.run(_READ_CLOCK)
        values = dict(values or {})
        if transfer.upload is not None:
            with translate_os_errors(transfer.upload):
                stat = transfer.upload.stat()
                checksum = _checksum(transfer.upload, stat.st_mtime_ns, stat.st_size)
            values |= {"checksum": checksum, "size": stat.st_size}
        attempt = 1
        while True:
            try:
                return self._attempt(script, values, timeout, transfer)
            except errors.ScriptError as error:
                # A command is also late after a reboot that the panel had not noticed.
                can_repeat = error.reason in {"needs_root", "late"}
                if not can_repeat or attempt == _MAX_ATTEMPTS:
                    volumes = volumes_dir(self.data_folder)
                    raise errors.translate(error, self.ssh.label, volumes) from error
                script, attempt = script._replace(root=True), attempt + 1

    def _attempt(
        self, script: Script, values: Values, timeout: float, transfer: Transfer
    ) -> Output:
        # Set the issue time before checking the lease: if the worker then freezes, the
        # machine rejects the command as late.
        text = self._compose(script, values, timeout, transfer)
        if script.root:
            fence.check()
        if transfer.download is None:
            return self._execute(script, text, timeout, transfer)
        with translate_os_errors(transfer.download):
            return self._execute(script, text, timeout, transfer)

    def _compose(
        self, script: Script, values: Values, timeout: float, transfer: Transfer
    ) -> str:
        clock = self._clock
        issued = clock.estimate()
        variables = {
            "identity": self._identity,
            "is_root": "yes" if script.root or self.ssh.user == "root" else "",
            "issued_boot": clock.boot,
            "issued": issued,
            "expires": issued + int(timeout * 100),
            "lock_seconds": _LOCK_SECONDS,
            "data_folder": self.data_folder,
            "volumes": volumes_dir(self.data_folder),
            "mount_record": mount_record(self.data_folder),
            **values,
        }
        reports = "exec 3>&2" if transfer.download else "exec 3>&1"
        assignments = (_assign(name, value) for name, value in variables.items())
        guard = GUARD if self.data_folder else ""
        return "\n".join((reports, *assignments, PRELUDE, guard, script.text))

    def _execute(
        self, script: Script, text: str, timeout: float, transfer: Transfer
    ) -> Output:
        line = text.replace("\\", "\\\\").replace("\n", "\\n").encode() + b"\n"
        result = self.ssh.run(
            _LOADER + script.name,
            timeout=timeout,
            stdin=(line, transfer.upload) if transfer.upload else line,
            stdout=transfer.download,
            sudo=script.root,
            stop=transfer.stop,
            progress=transfer.progress,
        )
        output = Output(result.stderr if transfer.download else result.text)
        if clock := output.one("clock"):
            self._set_clock(*clock.split())
        if not result.ok or not clock:
            reason, _, detail = output.one("failed").partition(" ")
            messages = _REPORT.sub("", result.stderr).strip()
            raise errors.ScriptError(reason, detail, messages, output.all("log"))
        return output

    def _set_clock(self, boot: str, uptime: str) -> None:
        # The answers of concurrent scripts may be handled out of order.
        clock, last = _Clock(boot, int(uptime), time.monotonic()), self._clock
        if boot != last.boot or clock.uptime >= last.uptime:
            self._clock = clock


def _assign(name: str, value: str | int | Sequence[str]) -> str:
    if isinstance(value, str | int):
        return f"{name}={shlex.quote(str(value))}"
    return f"set -- {shlex.join(value)}"


@functools.lru_cache(maxsize=64)
def _checksum(file: Path, modified: int, size: int) -> str:  # noqa: ARG001 (cache keys)
    with file.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest()
