"""etcdctl runner for the container of a member that has no network."""

import json
from typing import Any

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import quote, say
from clusters.drivers.docker import container_specs
from clusters.drivers.docker.client import Client
from clusters.etcd.auth_errors import is_auth_required, translate_auth_error

# Hashing a large database takes about a second.
_TIMEOUT_SECONDS = 60


class Etcdctl:
    """Runs etcdctl without credentials first, and with the panel's if required.

    The password is passed in the environment because command lines are world-readable.
    """

    def __init__(self, client: Client, container: str, login: EtcdLogin | None) -> None:
        self.wants_login = False
        self._client = client
        self._container = container
        self._login = login

    def run(self, *command: str) -> tuple[int, str]:
        """Return the exit code and output; raise BackendError if authentication
        fails.
        """
        code, output = self._run(command)
        if code and is_auth_required(output) and self._login and not self.wants_login:
            self.wants_login = True
            code, output = self._run(command)
        if code and (auth_error := translate_auth_error(output, self._login)):
            raise auth_error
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
            *command,
        ]
        environment = {}
        if self._login and self.wants_login:
            environment["ETCDCTL_USER"] = self._login.user
            environment["ETCDCTL_PASSWORD"] = self._login.password
        return self._client.exec_command(
            self._container, argv, _TIMEOUT_SECONDS, environment
        )
