"""Run scripts as root through a command that gives a shell on standard input.

One process serves all of a machine's scripts, so a login asks only once, and it ends
with its input. Nothing is sent before the other side has answered, because a shell
may read ahead.
"""

import base64
import os
import secrets
import select
import subprocess
import tempfile
from collections.abc import Generator, Iterable, Iterator
from contextlib import suppress

from clusters.core.closing import Closing
from clusters.core.errors import BackendError, Unavailable
from clusters.core.repair.request import Route
from clusters.core.text import Text, quote, say
from clusters.disk import describe_os_error

# It is the same in sh, bash, zsh and tcsh.
_BECOME_ROOT = (
    """exec sh -c 'echo etcdpanel-shell; [ "$(id -u)" = 0 ] || """
    """exec sudo -n sh -c "$0"; exec sh -c "$0"' 'eval "$(echo %s | base64 -d)"'\n"""
)
# A request is a script on one line, then chunks of its input, each after its size. The
# answer is the script's output, then the mark with its exit code and last errors.
SERVE = r"""unset TMOUT; cd /
if [ -t 0 ] || [ -t 1 ]; then echo "$mark terminal"; exit; fi; echo "$mark"
receive() {
  while read -r size && [ "$size" != 0 ]; do
    dd bs="$size" count=1 iflag=fullblock 2>/dev/null
  done
}
run() {
  sh -c 'read -r line; eval "$(echo "$line" | base64 -d)"'
  code=$?; cat >/dev/null; return "$code"
}
while read -r script; do
  why=$({ echo "$script"; receive; } | run 2>&1 >&3 3>&-)
  printf '%s\n' "$mark$? $(printf %s "$why" | tail -n 4 | tr '\n' ' ')"
done 3>&1
"""
# Every byte, and the escape sequence that would end ssh
_PROBE = bytes(range(256)) + b"\r\n~.\n"
_CHUNK_BYTES = 1 << 20
ANSWER_SECONDS = 60
# A step can be silent for minutes.
_SILENT_SECONDS = 1800
_FAILED = "repair_ssh_failed"


class Shell(Closing):
    """Calls raise Unavailable without a shell, and otherwise BackendError."""

    def __init__(self, route: Route) -> None:
        self._route = route
        self._idle: _Connection | None = None

    def run(self, script: str, data: Iterable[bytes] = ()) -> str:
        return b"".join(self.stream(script, data)).decode(errors="replace")

    def stream(self, script: str, data: Iterable[bytes] = ()) -> Generator[bytes]:
        """Yield the output. A stream that is not read to its end drops the login."""
        connection, self._idle = self._idle, None
        if connection and not connection.is_intact():
            connection.close()
            connection = None
        connection = connection or _Connection(self._route)
        try:
            connection.log_in()
            yield from connection.request(script, data, _SILENT_SECONDS)
            code, _, why = connection.read_line().partition(" ")
        except BaseException:
            connection.close()
            raise
        self.close()
        self._idle = connection
        if code != "0":
            text = quote(why.strip() or code, 800)
            raise BackendError(text, code="repair_script_failed")

    def close(self) -> None:
        if self._idle:
            self._idle.close()
        self._idle = None


class _Connection:
    """The command's process."""

    def __init__(self, route: Route) -> None:
        self._route, self._mark = route, secrets.token_hex(16).encode()
        self._unread, self._is_root = bytearray(), False
        # ssh may ask about a host key, and has timeouts of its own.
        self._seconds: float = _SILENT_SECONDS if route.is_ssh else ANSWER_SECONDS
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115 (see `close`)
        try:
            self._process = subprocess.Popen(  # noqa: S603 (no local shell)
                route.command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._errors,
            )
        except OSError as error:
            self._errors.close()
            why = describe_os_error(error)
            text = say("Cannot run {name}: {why}.", name=route.command[0], why=why)
            raise BackendError(text, code=_FAILED) from error
        assert self._process.stdin and self._process.stdout  # noqa: S101, PT018
        self._input, self._output = self._process.stdin, self._process.stdout
        os.set_blocking(self._input.fileno(), False)

    def log_in(self) -> None:
        if self._is_root:
            return
        serve = base64.b64encode(b"mark=%s\n%s" % (self._mark, SERVE.encode()))
        self._send(_BECOME_ROOT.encode() % serve)
        for _ in self._read_until(self._mark):
            """Login scripts can print before the mark."""
        self._is_root = True
        if self.read_line() or not self.is_intact():
            raise BackendError(
                say("The command allocates a terminal, or changes bytes."),
                code=_FAILED,
                advice=say("Use one that passes binary data, and leave out -t."),
            )

    def is_intact(self) -> bool:
        try:
            echo = b"".join(self.request("cat", [_PROBE], ANSWER_SECONDS))
            return (echo, self.read_line().strip()) == (_PROBE, "0")
        except Unavailable:
            return False

    def request(
        self, script: str, data: Iterable[bytes], seconds: float
    ) -> Iterator[bytes]:
        self._seconds = seconds
        self._send(base64.b64encode(script.encode()) + b"\n")
        for chunk in filter(None, data):
            self._send(b"%d\n%s" % (len(chunk), chunk))
        self._send(b"0\n")
        return self._read_until(self._mark)

    def read_line(self) -> str:
        return b"".join(self._read_until(b"\n")).decode(errors="replace")

    def close(self) -> None:
        for file in (self._input, self._output, self._errors):
            file.close()
        with suppress(PermissionError, subprocess.TimeoutExpired):  # as sudo
            self._process.terminate()
            self._process.wait(5)

    def _send(self, data: bytes) -> None:
        rest = memoryview(data)
        with suppress(BrokenPipeError):  # the next read reports why
            while rest:
                if not select.select([], [self._input], [], self._seconds)[1]:
                    raise self._timeout_error()
                rest = rest[os.write(self._input.fileno(), rest) :]

    def _read_until(self, end: bytes) -> Iterator[bytes]:
        unread, searched = self._unread, 0
        while (found := unread.find(end, searched)) < 0:
            if len(unread) > _CHUNK_BYTES:
                yield bytes(unread[: -len(end)])
                del unread[: -len(end)]
            searched = max(len(unread) - len(end), 0)
            if not select.select([self._output], [], [], self._seconds)[0]:
                raise self._timeout_error()
            if not (chunk := os.read(self._output.fileno(), _CHUNK_BYTES)):
                raise self._exit_error()
            unread += chunk
        yield bytes(unread[:found])
        del unread[: found + len(end)]

    def _timeout_error(self) -> Unavailable:
        why = say("no answer for {seconds} s.", seconds=self._seconds)
        if not self._is_root:
            why = say(
                "{why} If its login shell is fish, end the command with sh. {said}",
                why=why,
                said=quote(self._read_said(), 800),
            )
        return self._no_shell_error(why)

    def _exit_error(self) -> BackendError:
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(5)
        why = quote(self._read_said(), 800)
        has_answered = self._is_root or b"etcdpanel-shell\n" in self._unread
        if not self._read_said():
            why = say("the command has ended. It must pass on standard input (-i).")
            if has_answered or self._route.is_ssh:
                why = say(
                    "the connection has ended. Check the machine and its network."
                )
        if has_answered and not self._is_root:
            return BackendError(
                say("No root shell on {host}: {why}", host=self._route.host, why=why),
                code=_FAILED,
                advice=say(
                    "Log in as root, or as a user whose sudo needs no password."
                ),
            )
        return self._no_shell_error(why)

    def _no_shell_error(self, why: Text) -> Unavailable:
        text = say("No shell on {host}: {why}", host=self._route.host, why=why)
        return Unavailable(text, code=_FAILED)

    def _read_said(self) -> str:
        """Include the output of a login: cloud images name the right user there."""
        self._errors.seek(0)
        output = b"" if self._is_root else self._unread.rpartition(b"-shell\n")[2]
        said = (output + b"\n" + self._errors.read()).decode(errors="replace")
        lines = [one for one in said.splitlines() if one and "known hosts" not in one]
        return " ".join(lines[-4:])
