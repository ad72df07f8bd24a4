"""Diagnosis of "exec format error": the CPU architecture of a container's binary.

Image metadata can be wrong, so the binary's ELF header is read.
"""

from collections.abc import Sequence

import docker.errors

from clusters.drivers.docker.client import Client
from clusters.drivers.elf import HEADER_BYTES, parse_elf_architecture

EXEC_FORMAT_ERROR = "exec format error"


def describe_mismatch(
    client: Client, container: str, log: Sequence[str]
) -> tuple[str, ...]:
    """Return an extra log line naming both architectures after an exec failure.

    Returns nothing if they are equal or either is unknown.
    """
    if not log or EXEC_FORMAT_ERROR not in log[-1]:
        return ()
    inspected = client.inspect_container(container)
    program = str(inspected["Path"])
    header = client.read_file_head(inspected["Id"], program, HEADER_BYTES)
    binary_arch = parse_elf_architecture(header) or _get_image_architecture(
        client, inspected["Image"]
    )
    engine_arch = str(client.version().get("Arch") or "")
    if not binary_arch or not engine_arch or binary_arch == engine_arch:
        return ()
    return (
        (
            f"{program} is a program for {binary_arch}, "
            f"the engine's processor is {engine_arch}"
        ),
    )


def _get_image_architecture(client: Client, image: str) -> str:
    try:
        inspected = client.inspect_image(image)  # type: ignore[no-untyped-call]
    except docker.errors.ImageNotFound:  # removed since then
        return ""
    return str(inspected.get("Architecture") or "")
