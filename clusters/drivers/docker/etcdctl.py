"""etcdctl runner for the container of a member that has no network."""

import json
from typing import Any

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.hosts.container import FILES_DIR
from clusters.core.text import quote, say
from clusters.drivers.docker import container_specs
from clusters.drivers.docker.client import Client
from clusters.drivers.temporary_tls import etcdctl_tls_flags
from clusters.etcd.auth_errors import is_auth_required

# Hashing a large database takes about a second.
_TIMEOUT_SECONDS = 60
_AS_ROOT = (
    f"--endpoints={container_specs.ROOT_URL}",
    *etcdctl_tls_flags(FILES_DIR),
)


class Etcdctl:
    """Runs etcdctl anonymously, and with root's certificate once that is refused."""

    def __init__(self, client: Client, container: str) -> None:
        self.wants_login = False
        self._client = client
        self._container = container

    def run(self, *command: str) -> tuple[int, str]:
        """Return the exit code and output."""
        code, output = self._run(command)
        if code and is_auth_required(output) and not self.wants_login:
            self.wants_login = True
            return self._run(command)
        return code, output

    def is_responding(self) -> bool:
        """Return whether the member responds, even if only to require credentials."""
        try:
            code, output = self._run(("endpoint", "status"))
        except docker.errors.APIError:  # its container has exited
            return False
        return not code or is_auth_required(output)

    def run_json(self, *command: str) -> Any:
        """Run a command and return the last line of output, parsed if it is JSON."""
        code, output = self.run(*command, "--write-out=json")
        lines = output.strip().splitlines()
        if code or not lines:  # `snapshot save` prints plain text
            raise BackendError(
                say("etcdctl failed: {why}", why=quote((lines or ["-"])[-1], 300)),
                code="snapshot_unreadable",
            )
        return json.loads(lines[-1]) if lines[-1][0] in "[{" else lines[-1]

    def _run(self, command: tuple[str, ...]) -> tuple[int, str]:
        argv = [
            container_specs.ETCDCTL,
            f"--command-timeout={_TIMEOUT_SECONDS}s",
            *(_AS_ROOT if self.wants_login else ()),
            *command,
        ]
        return self._client.exec_command(self._container, argv, _TIMEOUT_SECONDS, {})
