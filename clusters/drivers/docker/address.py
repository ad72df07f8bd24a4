"""Where the engine is: as given, or found in the way the Docker client finds it.

The order is the client's own: DOCKER_HOST, DOCKER_CONTEXT, the current context of
config.json, the default socket. Where nothing is at the default socket, the sockets of
a rootless engine and of Docker Desktop are tried, which the client knows by contexts.
"""

import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from clusters.core import engine_address
from clusters.core.engine_address import UNIX, engine_url, is_local_url
from clusters.core.text import Value, say
from clusters.drivers.docker import tls
from clusters.drivers.docker.contexts import (
    Context,
    config_dir,
    get_current_context,
    get_home_dir,
)

DEFAULT_SOCKET = Path(engine_address.DEFAULT_SOCKET)


@dataclass(frozen=True, kw_only=True, slots=True)
class EngineAddress:
    """An engine to dial; `certificates` is the folder of what TLS needs, `context` the
    name of the Docker context that has the address."""

    url: str
    certificates: Path | None = None
    context: str = ""

    @property
    def socket(self) -> Path | None:
        """The file to dial, of an engine that listens on one."""
        path = self.url.removeprefix(UNIX)
        return Path(path) if path != self.url else None

    @property
    def over_ssh(self) -> bool:
        return urlsplit(self.url).scheme == "ssh"

    @property
    def display_url(self) -> Value:
        return self.format_location(self.url)

    def format_location(self, location: str) -> Value:
        """A place for people, who may not know that a context has it."""
        if not self.context:
            return location
        return say("{place} (Docker context {name})", place=location, name=self.context)


def find_engine(
    address: str, certificates: Path | None, environ: Mapping[str, str]
) -> EngineAddress:
    """Decide which engine is meant; whether it answers is not asked."""
    host = (address or environ.get("DOCKER_HOST", "")).strip()
    if not host:
        context = get_current_context(environ)
        if context is None:
            return EngineAddress(url=f"{UNIX}{_default_socket(environ)}")
        return _build_address(context.host, context.certificates, context)
    cert_path = environ.get("DOCKER_CERT_PATH")
    if certificates is None and cert_path:
        certificates = Path(cert_path)
    has_tls = environ.get("DOCKER_TLS_VERIFY") or environ.get("DOCKER_TLS")
    if certificates is None and has_tls:
        certificates = config_dir(environ)
    return _build_address(host, certificates)


def _default_socket(environ: Mapping[str, str]) -> Path:
    existing = [
        path for path in _candidate_sockets(environ) if os.access(path, os.F_OK)
    ]
    usable = [path for path in existing if os.access(path, os.R_OK | os.W_OK)]
    return next(iter(usable or existing), DEFAULT_SOCKET)


def _candidate_sockets(environ: Mapping[str, str]) -> Iterator[Path]:
    yield DEFAULT_SOCKET
    if runtime := environ.get("XDG_RUNTIME_DIR"):
        yield Path(runtime) / "docker.sock"
    yield get_home_dir(environ) / ".docker/run/docker.sock"
    yield get_home_dir(environ) / ".docker/desktop/docker.sock"


def _build_address(
    host: str, certificates: Path | None, context: Context | None = None
) -> EngineAddress:
    url = engine_url(host)
    name = context.name if context else ""
    if not url.startswith("tcp:"):
        return EngineAddress(url=url, context=name)
    engine = EngineAddress(url=url, certificates=certificates, context=name)
    tls.validate_certificates(
        engine.display_url, certificates, context, is_local=is_local_url(url)
    )
    return engine
