"""Parsers that turn Docker API responses into the panel's observed objects."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from clusters.core.etcd.images import split_reference
from clusters.core.observed import (
    ObservedImage,
    ObservedInstance,
    ObservedObject,
    ObservedVolume,
    RunState,
)

# A paused container still holds its ports and data, so it counts as running. Dead
# containers and those being removed never run again.
_STATES = {
    "created": RunState.CREATED,
    "running": RunState.RUNNING,
    "paused": RunState.RUNNING,
    "restarting": RunState.RESTARTING,
}
_NEVER = "0001-01-01T00:00:00Z"
_EXIT_CODE = re.compile(r"\((-?\d+)\)")


def parse_network(network: Mapping[str, Any]) -> ObservedObject:
    return ObservedObject(
        id=network["Id"], name=network["Name"], labels=network.get("Labels") or {}
    )


def iter_subnets(network: Mapping[str, Any]) -> Iterator[str]:
    """Yield a network's IPv4 subnets; Docker's network modes have none."""
    for pool in (network.get("IPAM") or {}).get("Config") or ():
        subnet = str(pool.get("Subnet", ""))
        if subnet and ":" not in subnet:
            yield subnet


def published_udp(container: Mapping[str, Any], port: int) -> str:
    """Return the loopback HOST:PORT of a published UDP port, or ""."""
    ports = container["NetworkSettings"].get("Ports") or {}
    bound = ports.get(f"{port}/udp") or ()
    return next((f"127.0.0.1:{entry['HostPort']}" for entry in bound), "")


def first_address(container: Mapping[str, Any], port: int) -> str:
    """Return the HOST:PORT at which other containers reach this one, or ""."""
    networks = container["NetworkSettings"].get("Networks") or {}
    addresses = (entry.get("IPAddress") for entry in networks.values())
    return next((f"{address}:{port}" for address in addresses if address), "")


def parse_volume(volume: Mapping[str, Any]) -> ObservedVolume:
    """Parse a volume; its name also serves as its ID."""
    return ObservedVolume(
        id=volume["Name"], name=volume["Name"], labels=volume.get("Labels") or {}
    )


def parse_inspected_container(container: Mapping[str, Any]) -> ObservedInstance:
    """Parse the result of a container inspect call."""
    state = container["State"]
    run_state = _STATES.get(state["Status"], RunState.EXITED)
    ended = run_state in {RunState.EXITED, RunState.RESTARTING}
    started_at = state.get("StartedAt", "")
    policy = container["HostConfig"].get("RestartPolicy") or {}
    return ObservedInstance(
        id=container["Id"],
        name=container["Name"].removeprefix("/"),
        labels=container["Config"].get("Labels") or {},
        state=run_state,
        started_at="" if started_at == _NEVER else started_at,
        ended_at=state.get("FinishedAt", "") if ended else "",
        exit_code=state.get("ExitCode") if ended else None,
        is_out_of_memory=bool(ended and state.get("OOMKilled")),
        restarts=container.get("RestartCount", 0),
        networks=tuple(container["NetworkSettings"].get("Networks") or ()),
        restart_policy=policy.get("Name") or "no",
    )


def parse_listed_container(container: Mapping[str, Any]) -> ObservedInstance:
    """Parse a container list entry, which lacks start time, restarts and policy."""
    run_state = _STATES.get(container["State"], RunState.EXITED)
    code = _EXIT_CODE.search(container.get("Status", ""))
    ended = run_state in {RunState.EXITED, RunState.RESTARTING}
    settings = container.get("NetworkSettings") or {}
    return ObservedInstance(
        id=container["Id"],
        name=listed_name(container),
        labels=container.get("Labels") or {},
        state=run_state,
        exit_code=int(code[1]) if ended and code else None,
        networks=tuple(settings.get("Networks") or ()),
    )


def listed_name(container: Mapping[str, Any]) -> str:
    """Return a listed container's name, or its short ID if it is dead."""
    names = container.get("Names") or [container["Id"][:12]]
    return str(names[0]).removeprefix("/")


def parse_image(image: Mapping[str, Any], reference: str) -> ObservedImage:
    """Parse an image, pinned by its repository digest or else by its ID."""
    parts = split_reference(reference)
    repository = normalize_repository(parts[0]) if parts else ""
    digests = image.get("RepoDigests") or ()
    pinned = (d for d in digests if d.partition("@")[0] == repository)
    return ObservedImage(
        id=image["Id"], reference=reference, pinned=next(pinned, image["Id"])
    )


def normalize_repository(name: str) -> str:
    """Return a repository name as Docker prints it, without docker.io."""
    for prefix in ("docker.io/", "index.docker.io/"):
        name = name.removeprefix(prefix)
    return name.removeprefix("library/")


def list_tags(images: list[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return all NAME:TAG references of the images, sorted."""
    return tuple(sorted({tag for image in images for tag in image["RepoTags"] or ()}))
