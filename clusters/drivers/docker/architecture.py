"""Diagnosis of "exec format error": the CPU architecture of a container's binary.

Image metadata can be wrong, so the binary's ELF header is read.
"""

from collections.abc import Sequence

import docker.errors

from clusters.drivers.docker.client import Client

EXEC_FORMAT_ERROR = "exec format error"

# ELF machine numbers and their Go architecture names.
_ELF_ARCHITECTURES = {
    3: "386",
    22: "s390x",
    40: "arm",
    62: "amd64",
    183: "arm64",
    243: "riscv64",
    258: "loong64",
}
_EM_PPC64 = 21
_ELF_MAGIC = b"\x7fELF"
_MACHINE_FIELD = slice(18, 20)
_BYTE_ORDER_OFFSET = 5
_LITTLE_ENDIAN = 1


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
    header = client.read_file_head(inspected["Id"], program, _MACHINE_FIELD.stop)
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


def parse_elf_architecture(header: bytes) -> str:
    """Return the architecture in an ELF header, or "" if it is not recognized."""
    if not header.startswith(_ELF_MAGIC) or len(header) < _MACHINE_FIELD.stop:
        return ""
    is_little = header[_BYTE_ORDER_OFFSET] == _LITTLE_ENDIAN
    number = int.from_bytes(header[_MACHINE_FIELD], "little" if is_little else "big")
    if number == _EM_PPC64:
        return "ppc64le" if is_little else "ppc64"
    return _ELF_ARCHITECTURES.get(number, "")


def _get_image_architecture(client: Client, image: str) -> str:
    try:
        inspected = client.inspect_image(image)  # type: ignore[no-untyped-call]
    except docker.errors.ImageNotFound:  # removed since then
        return ""
    return str(inspected.get("Architecture") or "")
