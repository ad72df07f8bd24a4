"""Path probes on a Docker engine, made from the members' image.

That image has no shell, so a temporary etcd listens and etcdctl connects. Firewalls
treat published ports differently from others, so only a container can stand in for a
member.
"""

import re
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from ipaddress import IPv4Address
from typing import Any

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint
from clusters.core.hosts.container import ETCD
from clusters.core.network.paths import Blockage
from clusters.core.network.urls import is_loopback
from clusters.core.spec import ANY_ADDRESS, CLIENT_PORT
from clusters.core.text import say
from clusters.drivers.docker import container_specs
from clusters.drivers.docker.api_errors import get_error_message, translate_api_error
from clusters.drivers.docker.client import Client
from clusters.drivers.docker.inspection import DockerInspector
from clusters.drivers.paths import (
    DIAL_SECONDS,
    Blocked,
    DirectDialer,
    ProbeSpec,
    classify_dial_error,
)
from clusters.drivers.restore_support import FAST_ELECTION, STANDALONE_FLAGS

_DEFAULT_NETWORK = "bridge"
# Nothing in a probe listens there.
_CLOSED_PORT = 9
# etcd logs this once its listeners are open.
_LISTENING = b"starting an etcd server"
_START_SECONDS = 20.0
_POLL_SECONDS = 0.05
# etcd has no time limit, but its heartbeat uses this much CPU time within minutes. The
# kernel then ends a probe that its worker could not remove.
_CPU_SECONDS = 3
# Errors that only occur after the TCP connection was made, such as from a peer port.
_CONNECTED = re.compile(
    r"server preface|connection closed|connection reset|etcdserver:|Unimplemented"
)
# etcdctl's own failures have lower codes; the runtime reports a missing program so.
_NOT_EXECUTED = 126


class PathProbeMixin(DockerInspector, DirectDialer):
    """Path probe methods of the Docker driver."""

    def open_probe(self, probe: ProbeSpec) -> bool:
        self.close_probe(probe.name)
        has_default = self.find_network(_DEFAULT_NETWORK) is not None
        network = _DEFAULT_NETWORK if has_default else probe.name
        with self._engine.use_client() as client:
            if not has_default:
                client.create_network(network, driver="bridge")
            body = _build_body(probe, network)
            try:
                client.create_container_from_config(  # type: ignore[no-untyped-call]
                    body, probe.name
                )
                client.start(probe.name)
                if not probe.answers and not self._engine.connect().is_local:
                    _require_unicast(client, probe)
                is_ready = not (probe.listen and probe.answers)
                return is_ready or _await_listening(client, probe.name)
            except docker.errors.APIError as error:
                if translate_api_error(error).code in {
                    "port_in_use",
                    "address_not_here",
                }:
                    raise
                return False  # the member's own start explains a faulty image

    def dial(self, name: str, targets: Sequence[Endpoint]) -> Blocked | None:
        """Try all targets at once, then each doubtful one with more time.

        `endpoint health` runs in parallel but needs a quorum; `endpoint status` does
        neither.
        """
        code, output = self._run_etcdctl(name, "health", targets, 1)
        if code >= _NOT_EXECUTED:
            return None
        doubtful = [t for t in targets if code and not _is_reached(t, output)]
        with ThreadPoolExecutor(max_workers=max(len(doubtful), 1)) as threads:
            results = threads.map(lambda target: self._retry(name, target), doubtful)
            return {
                t: found for t, found in zip(doubtful, results, strict=True) if found
            }

    def close_probe(self, name: str) -> None:
        with self._engine.use_client() as client:
            with suppress(docker.errors.APIError):  # of a worker that died
                client.remove_container(f"{name}-route", force=True, v=True)
            try:
                client.remove_container(name, force=True, v=True)
            except docker.errors.NotFound:
                pass
            except docker.errors.APIError as error:
                if "already in progress" not in get_error_message(error):
                    raise
            with suppress(docker.errors.NotFound):
                client.remove_network(name)

    def _retry(self, name: str, target: Endpoint) -> Blockage | None:
        code, output = self._run_etcdctl(name, "status", [target], DIAL_SECONDS)
        if not code or code >= _NOT_EXECUTED or _CONNECTED.search(output):
            return None
        return classify_dial_error(output)

    def _run_etcdctl(
        self, name: str, command: str, targets: Sequence[Endpoint], seconds: int
    ) -> tuple[int, str]:
        # Only the TCP connection is tested, so no TLS: the probes have no certificates.
        urls = ",".join(f"http://{target.address}" for target in targets)
        argv = [
            container_specs.ETCDCTL,
            f"--endpoints={urls}",
            f"--command-timeout={seconds}s",
            *("endpoint", command),
        ]
        with self._engine.use_client() as client:
            try:
                return client.exec_command(name, argv, seconds + DIAL_SECONDS * 2, {})
            except docker.errors.APIError as error:  # the probe has exited
                return _NOT_EXECUTED, get_error_message(error)


def _build_body(probe: ProbeSpec, network: str) -> dict[str, Any]:
    """Return the body for an unlabeled etcd that answers on all the probe's ports."""
    url = Endpoint(host=ANY_ADDRESS, port=CLIENT_PORT).url
    command = [
        ETCD,
        "--data-dir=/tmp/probe",
        f"--listen-client-urls={url}",
        f"--advertise-client-urls={url}",
        "--logger=zap",
        *FAST_ELECTION,
        *STANDALONE_FLAGS,
    ]
    port = f"{CLIENT_PORT if probe.answers else _CLOSED_PORT}/tcp"
    bindings = [{"HostIp": one.host, "HostPort": str(one.port)} for one in probe.listen]
    body = container_specs.build_isolated_body(probe.image, command)
    body["ExposedPorts"] = {port: {}}
    body["HostConfig"] |= {
        "NetworkMode": network,
        "PortBindings": {port: bindings} if bindings else {},
        "Tmpfs": {"/tmp": "rw,noexec,nosuid,nodev,size=256m"},  # noqa: S108 (for two WAL files)
        "AutoRemove": True,
        "Ulimits": [{"Name": "cpu", "Soft": _CPU_SECONDS, "Hard": _CPU_SECONDS}],
    }
    return body


def _require_unicast(client: Client, probe: ProbeSpec) -> None:
    """Raise BackendError for a broadcast address, which the probe could bind too.

    The machine itself has no route to it, and refuses the connection at a real one.
    """
    for address in {one.host for one in probe.listen} - {ANY_ADDRESS}:
        # Both ends of a subnet have two equal last bits.
        if is_loopback(address) or int(IPv4Address(address)) % 4 in {1, 2}:
            continue
        argv = [
            container_specs.ETCDCTL,
            f"--endpoints=http://{address}:{_CLOSED_PORT}",
            *("--command-timeout=1s", "endpoint", "status"),
        ]
        body = container_specs.build_isolated_body(probe.image, argv)
        body["HostConfig"] |= {"NetworkMode": "host", "AutoRemove": False}
        created = client.create_container_from_config(  # type: ignore[no-untyped-call]
            body, f"{probe.name}-route"
        )
        try:
            client.start(created["Id"])
            client.wait(created["Id"], timeout=int(_START_SECONDS))
            output = client.logs(created["Id"])
        finally:
            client.remove_container(created["Id"], force=True, v=True)
        if b"network is unreachable" in output:
            raise BackendError(
                say(
                    "{address} is not an address of the engine's machine.",
                    address=address,
                ),
                code="address_not_here",
            )


def _await_listening(client: Client, name: str) -> bool:
    """Return whether the probe listens in time; raise APIError once it has exited."""
    deadline = time.monotonic() + _START_SECONDS
    while _LISTENING not in client.logs(name):
        if time.monotonic() > deadline:
            return False
        time.sleep(_POLL_SECONDS)
    return True


def _is_reached(target: Endpoint, output: str) -> bool:
    mention = re.compile(rf"(?<![\d.]){re.escape(target.address)}(?!\d)")
    lines = [line for line in output.splitlines() if mention.search(line)]
    return any(" is healthy" in line or _CONNECTED.search(line) for line in lines)
