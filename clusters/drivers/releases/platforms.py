"""Operating systems and CPU architectures, as named in etcd's release archives."""

import platform
import sys
from typing import NamedTuple

_ARCHIVE_FORMATS = {"linux": "tar.gz", "darwin": "zip"}
_ALIASES = {"x86_64": "amd64", "aarch64": "arm64", "loongarch64": "loong64"}
_RELEASED_ARCHITECTURES = ("amd64", "arm64", "ppc64le", "s390x")


class Platform(NamedTuple):
    """A system such as `linux`, and an architecture in Go's spelling."""

    system: str
    architecture: str

    def __str__(self) -> str:
        return f"{self.system}-{self.architecture}"

    @property
    def archive_suffix(self) -> str | None:
        """Return the end of its archives' names; None if etcd publishes none."""
        extension = _ARCHIVE_FORMATS.get(self.system)
        is_released = extension and self.architecture in _RELEASED_ARCHITECTURES
        return f"{self}.{extension}" if is_released else None


def parse_platform(system: str, machine: str) -> Platform:
    """Return the platform of a machine, given the output of `uname -m`."""
    name = "".join(c for c in machine.lower() if c.isalnum() or c == "_")
    return Platform(system, _ALIASES.get(name, name))


def local_platform() -> Platform:
    return parse_platform(sys.platform, platform.machine())
