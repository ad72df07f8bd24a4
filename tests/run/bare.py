"""Simulate a machine that has only Python and make.

Its PATH has the system's programs except the test dependencies, and no service address
is configured.
"""

import os
from pathlib import Path

from tests import isolation

SYSTEM = ("/usr/bin", "/bin", "/usr/sbin", "/sbin")
# Name prefixes of the programs that belong to test dependencies.
DEPENDENCY_PREFIXES = (
    *("chrom", "containerd", "coredns", "ctr", "discovery.etcd.io", "dnsmasq"),
    *("docker", "etcd", "initdb", "pg_", "podman", "postgres", "psql"),
    *("redis", "runc", "valkey"),
)


def bare_environment(folder: Path) -> dict[str, str]:
    """Return the complete environment; `folder` must outlive its use."""
    programs, home, bed = (folder / name for name in ("bin", "home", "testbed"))
    for directory in (programs, home, bed):
        directory.mkdir(parents=True)
    for program in _programs():
        (programs / program.name).symlink_to(program)
    return {
        isolation.VARIABLE: os.environ[isolation.VARIABLE],
        "PATH": str(programs),
        "HOME": str(home),
        "ETCDPANEL_TESTBED": str(bed),
        "DOCKER_HOST": f"unix://{folder}/nowhere.sock",
    }


def _programs() -> list[Path]:
    """Return the system's programs; as on a PATH, the first of each name wins."""
    found: dict[str, Path] = {}
    for folder in SYSTEM:
        for program in sorted(Path(folder).glob("*")):
            if not program.name.startswith(DEPENDENCY_PREFIXES) and os.access(
                program, os.X_OK
            ):
                found.setdefault(program.name, program)
    return list(found.values())
