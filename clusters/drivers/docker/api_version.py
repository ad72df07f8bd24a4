"""Negotiation of the Docker API version."""

from typing import Any

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.drivers.docker.address import EngineAddress
from clusters.drivers.docker.api_errors import get_error_message
from clusters.drivers.docker.connection_errors import not_an_engine_error

# The oldest and the newest version that the driver was tested with.
MIN_API_VERSION = "1.41"
MAX_API_VERSION = "1.56"


def negotiate_version(version: Any, engine: EngineAddress) -> str:
    """Return the newest API version that the panel and the engine both support."""
    if not isinstance(version, dict) or not version.get("ApiVersion"):
        raise not_an_engine_error(engine)
    engine_api = str(version["ApiVersion"])
    if _parse_version(engine_api) < _parse_version(MIN_API_VERSION):
        raise BackendError(
            say(
                "Docker Engine {version} is too old: it supports API {api}, but the "
                "panel needs {oldest}.",
                version=str(version.get("Version", "?")),
                api=engine_api,
                oldest=MIN_API_VERSION,
            ),
            code="docker_too_old",
            advice=say("Install Docker Engine 20.10 or newer."),
        )
    oldest = str(version.get("MinAPIVersion") or MIN_API_VERSION)
    if _parse_version(oldest) > _parse_version(MAX_API_VERSION):
        raise BackendError(
            say(
                "Docker Engine {version} is too new: it needs API {oldest} or newer, "
                "but the panel supports {newest}.",
                version=str(version.get("Version", "?")),
                oldest=oldest,
                newest=MAX_API_VERSION,
            ),
            code="docker_too_new",
            advice=say("Upgrade the panel."),
        )
    return min(engine_api, MAX_API_VERSION, key=_parse_version)


def _parse_version(version: str) -> tuple[int, ...]:
    return tuple(int(number) for number in version.split("."))


def is_version_mismatch(error: docker.errors.APIError) -> bool:
    """Return whether the engine rejects the negotiated API version.

    This happens after the engine is upgraded or replaced.
    """
    return "client version" in get_error_message(error)
