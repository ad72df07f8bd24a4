"""A Docker engine whose socket is forwarded over SSH, and the machine behind it."""

import math
import shlex
import time
from contextlib import suppress
from pathlib import Path
from urllib.parse import unquote, urlsplit

from clusters.core.errors import BackendError, Unavailable
from clusters.core.network.engine_address import DEFAULT_SOCKET
from clusters.core.text import say
from clusters.drivers.ssh import FORWARD_FAILED, SshConnection, errors

_SCRIPT_SECONDS = 5.0
_ADDRESS_SECONDS = 60.0
# sshd gives the same answer whatever keeps it from opening a Unix socket.
_DIAGNOSIS = """
if [ ! -S "$socket" ]; then echo missing
elif [ ! -w "$socket" ]; then echo denied
elif awk -v name="/${socket##*/}" '
    $4 == "00010000" && substr($8, length($8) - length(name) + 1) == name { found = 1 }
    END { exit !found }' /proc/net/unix
then echo listening
else echo stopped
fi
"""


class ForwardedEngine:
    """The engine at ssh://USER@HOST[:PORT][/SOCKET]. Its machine needs no client."""

    def __init__(self, ssh: SshConnection) -> None:
        self.ssh = ssh
        path = unquote(urlsplit(ssh.access.address).path)
        self._socket = path if path.strip("/") else DEFAULT_SOCKET
        self._address, self._detected_at = "", -math.inf
        self.loopback_id = ""  # read together with the address

    def open(self) -> Path:
        """Log in if needed, and return the local socket that leads to the engine."""
        self.ssh.connect()
        return self.ssh.forward(self._socket)

    def diagnose(self) -> BackendError | None:
        """Return why the engine's socket cannot be reached, or None if it can."""
        try:
            self.ssh.check_forward(self._socket)
        except BackendError as error:
            if error.code != FORWARD_FAILED:
                return error
            return self._explain_refusal()
        return None

    def detect_address(self) -> str:
        """Return the machine's address. A slow machine keeps the last one found."""
        if time.monotonic() - self._detected_at > _ADDRESS_SECONDS:
            try:
                self._address = self.ssh.detect_address()
                self.loopback_id = self.ssh.detect_loopback_id()
            except BackendError:
                if not self._address:
                    raise
            self._detected_at = time.monotonic()
        return self._address

    def disk_usage(self, folder: str) -> tuple[int | None, int | None]:
        """Return the free and total bytes of a folder's disk, if the user sees it."""
        with suppress(BackendError, ValueError):
            script = f"stat -f -c '%S %a %b' -- {shlex.quote(folder)}"
            output = self.ssh.run(script, timeout=_SCRIPT_SECONDS).text
            block, free, total = map(int, output.split())
            return free * block, total * block
        return None, None

    def _explain_refusal(self) -> BackendError:
        ssh, state = self.ssh, ""
        with suppress(BackendError):
            script = f"socket={shlex.quote(self._socket)}{_DIAGNOSIS}"
            state = ssh.run(script, timeout=_SCRIPT_SECONDS).text.strip()
        if state == "missing":
            return Unavailable(
                say(
                    "The Docker socket {path} does not exist on {host}.",
                    path=self._socket,
                    host=ssh.label,
                ),
                code="docker_socket_absent",
                advice=say(
                    "Install and start Docker there. If its socket is elsewhere, add "
                    "the path to the address: ssh://USER@HOST/PATH."
                ),
            )
        if state == "denied":
            ssh.renew_login()
            return Unavailable(
                say(
                    "{user} has no permission to use the Docker socket {path} on "
                    "{host}.",
                    user=ssh.user,
                    path=self._socket,
                    host=ssh.label,
                ),
                code="docker_permission_denied",
                advice=say(
                    "Add the user to the docker group there: sudo usermod -aG docker "
                    "{user}",
                    user=ssh.user,
                ),
            )
        if state == "listening":
            return self._explain_listening_socket()
        return Unavailable(
            say("No Docker engine is listening at {url}.", url=ssh.access.address),
            code="docker_not_answering",
            advice=say("Start Docker, for example with: sudo systemctl start docker"),
        )

    def _explain_listening_socket(self) -> BackendError:
        """Distinguish an engine that has just started from disabled forwarding."""
        try:
            self.ssh.check_forward(self._socket)
        except BackendError as error:
            if error.code != FORWARD_FAILED:
                return error
            self.ssh.renew_login()
            return errors.forwarding_disabled_error(self.ssh.server)
        return errors.connection_lost_error(self.ssh.server)
