"""The SDK's client with bounds on every call, and some calls that the SDK lacks."""

import re
import tarfile
from contextlib import suppress
from typing import Any

import docker
import docker.auth
import docker.credentials.errors
import docker.errors
import requests

from clusters.core.images import split_reference
from clusters.drivers.docker import tls
from clusters.drivers.docker.address import EngineAddress
from clusters.drivers.docker.transport import UnixAdapter

CONNECT_SECONDS = 3
PING_SECONDS = 3
# More than the worker has threads, so that no connection is thrown away.
_POOL_SIZE = 16
# The folder of a volume was deleted, but the engine still lists the volume.
_NO_SOURCE = re.compile(r"mount source .*no such file or directory", re.DOTALL)


class Client(docker.APIClient):
    """Speaks one version of the API; every call ends within the given seconds."""

    def __init__(self, engine: EngineAddress, api: str, answer_seconds: float) -> None:
        folder = engine.certificates
        super().__init__(
            # The adapter below dials the file, whatever its name is.
            base_url="unix://" if engine.socket else engine.url,
            version=api,
            timeout=round(answer_seconds) or 1,
            tls=tls.build_tls_config(folder) if folder else False,
            max_pool_size=_POOL_SIZE,
        )
        if engine.socket is not None:
            path = f"http+unix://{engine.socket}"
            adapter = UnixAdapter(path, CONNECT_SECONDS, max_pool_size=_POOL_SIZE)
            self.mount("http+docker://", adapter)
        # A proxy or a bundle of certificates that the environment names for the web
        # (REQUESTS_CA_BUNDLE) would replace what was configured for the engine.
        self.trust_env = False
        # requests take a pair, to connect and to be answered; the stubs say one number.
        self.timeout = (CONNECT_SECONDS, answer_seconds)  # type: ignore[assignment]

    def set_api_version(self, api: str) -> None:
        """Use the version of the API that was agreed on."""
        self._version = api

    def check_alive(self) -> None:
        """Ask for a sign of life, with little patience."""
        self.get(f"{self.base_url}/_ping", timeout=(CONNECT_SECONDS, PING_SECONDS))

    def begin_pull(self, name: str, tag: str, read_timeout: float) -> requests.Response:
        """As the SDK's `pull`, which would wait for ever for a stalled registry."""
        response = self.post(
            f"{self.base_url}/v{self.api_version}/images/create",
            params={"fromImage": name, "tag": tag},
            headers=self._registry_auth_headers(name),
            timeout=(CONNECT_SECONDS, read_timeout),
            stream=True,
        )
        if not response.ok:
            docker.errors.create_api_error_from_http_exception(
                requests.HTTPError(response=response)
            )
        return response

    def stop_container(self, container: str, seconds: int) -> None:
        """As the SDK's `stop`, which adds seconds to a time limit that is a pair."""
        response = self.post(
            f"{self.base_url}/v{self.api_version}/containers/{container}/stop",
            params={"t": seconds},
            timeout=(CONNECT_SECONDS, seconds + PING_SECONDS),
        )
        if not response.ok and response.status_code != requests.codes.not_modified:
            docker.errors.create_api_error_from_http_exception(
                requests.HTTPError(response=response)
            )

    def exec_command(
        self,
        container: str,
        command: list[str],
        seconds: int,
        environment: dict[str, str],
    ) -> tuple[int, str]:
        """Run a program in a container: its exit code, and all that it says."""
        execution = self.exec_create(
            container, command, tty=True, environment=environment
        )
        response = self.post(
            f"{self.base_url}/v{self.api_version}/exec/{execution['Id']}/start",
            json={"Detach": False, "Tty": True},
            timeout=(CONNECT_SECONDS, seconds + PING_SECONDS),
        )
        if not response.ok:
            docker.errors.create_api_error_from_http_exception(
                requests.HTTPError(response=response)
            )
        code = self.exec_inspect(execution["Id"])["ExitCode"]
        return (1 if code is None else code), response.text

    def has_path(self, container: str, path: str) -> bool:
        """Whether there is such a file or folder in a container, running or not."""
        url = f"{self.base_url}/v{self.api_version}/containers/{container}/archive"
        response = self.head(url, params={"path": path}, timeout=self.timeout)
        if response.ok or response.status_code == requests.codes.not_found:
            return response.ok
        # The answer to a HEAD has no words: asked for the content, it says why not.
        with self.get(
            url, params={"path": path}, timeout=self.timeout, stream=True
        ) as get_response:
            if not (get_response.ok or _NO_SOURCE.search(get_response.text)):
                docker.errors.create_api_error_from_http_exception(
                    requests.HTTPError(response=get_response)
                )
            return get_response.ok

    def read_file_head(self, container: str, path: str, size: int) -> bytes:
        """The first bytes of a file in a container; none when it is no plain file."""
        response = self.get(
            f"{self.base_url}/v{self.api_version}/containers/{container}/archive",
            params={"path": path},
            headers={"Accept-Encoding": "identity"},
            timeout=self.timeout,
            stream=True,
        )
        with response:
            return _read_file_head(response.raw, size) if response.ok else b""

    def registry_has(self, reference: str) -> bool | None:
        """Whether the registry has the image; None when it did not say."""
        parts = split_reference(reference)
        response = self.get(
            f"{self.base_url}/v{self.api_version}/distribution/{reference}/json",
            headers=self._registry_auth_headers(parts[0] if parts else reference),
            timeout=self.timeout,
        )
        # An engine that cannot reach the registry answers 500, as for a fault.
        is_server_error = response.status_code >= requests.codes.server_error
        return None if is_server_error else response.ok

    def _registry_auth_headers(self, name: str) -> dict[str, str]:
        """What `docker login` keeps for a registry, as it is now."""
        try:
            self.reload_config()
            registry, _ = docker.auth.resolve_repository_name(name)
            header = docker.auth.get_config_header(self, registry)
        except (
            docker.errors.DockerException,
            docker.credentials.errors.StoreError,
            ValueError,
        ):
            return {}  # without a login; the registry decides
        return {"X-Registry-Auth": header.decode()} if header else {}


def _read_file_head(packed: Any, size: int) -> bytes:
    """Of an archive of one file, of which no more is read than is needed."""
    with suppress(tarfile.TarError), tarfile.open(fileobj=packed, mode="r|") as archive:
        entry = archive.next()
        file = archive.extractfile(entry) if entry and entry.isfile() else None
        return file.read(size) if file else b""
    return b""
