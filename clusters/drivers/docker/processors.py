"""For which processor the program of a container is made, when the kernel refuses it.

An image may say one thing of itself and hold another, so the program itself is read.
"""

from collections.abc import Sequence

import docker.errors

from clusters.drivers.docker.client import Client

REFUSED = "exec format error"

# The numbers of processors in the header of an ELF file, with Go's names for them.
_MACHINES = {
    3: "386",
    22: "s390x",
    40: "arm",
    62: "amd64",
    183: "arm64",
    243: "riscv64",
    258: "loong64",
}
_POWER = 21
_ELF = b"\x7fELF"
_MACHINE = slice(18, 20)
_ORDER = 5
_LITTLE = 1


def told(client: Client, container: str, log: Sequence[str]) -> tuple[str, ...]:
    """One line more for a log that ends with the kernel's refusal: both processors.

    Nothing when they are the same, or when one of them is not known.
    """
    if not log or REFUSED not in log[-1]:
        return ()
    seen = client.inspect_container(container)
    program = str(seen["Path"])
    header = client.read_file_head(seen["Id"], program, _MACHINE.stop)
    made_for = machine(header) or _of_image(client, seen["Image"])
    runs_on = str(client.version().get("Arch") or "")
    if not made_for or not runs_on or made_for == runs_on:
        return ()
    return (
        f"{program} is a program for {made_for}, the engine's processor is {runs_on}",
    )


def machine(header: bytes) -> str:
    """The processor that the first bytes of a program name; empty for anything else."""
    if not header.startswith(_ELF) or len(header) < _MACHINE.stop:
        return ""
    is_little = header[_ORDER] == _LITTLE
    number = int.from_bytes(header[_MACHINE], "little" if is_little else "big")
    if number == _POWER:
        return "ppc64le" if is_little else "ppc64"
    return _MACHINES.get(number, "")


def _of_image(client: Client, image: str) -> str:
    try:
        seen = client.inspect_image(image)  # type: ignore[no-untyped-call]
    except docker.errors.ImageNotFound:  # it was removed since
        return ""
    return str(seen.get("Architecture") or "")
