"""A machine that has Python and make alone, as far as a test can see.

Its PATH leads to the programs of the system without the real parts, and no address of
one is known.
"""

import os
from pathlib import Path

SYSTEM = ("/usr/bin", "/bin", "/usr/sbin", "/sbin")
# How the names of the programs begin that are, or belong to, a real part.
DEPENDENCY_PREFIXES = (
    *("chrom", "containerd", "coredns", "ctr", "discovery.etcd.io", "dnsmasq"),
    *("docker", "etcd", "initdb", "pg_", "podman", "postgres", "psql"),
    *("redis", "runc", "valkey"),
)


def bare_environment(folder: Path) -> dict[str, str]:
    """Answer all variables that a process has there; the folder is to last as long."""
    programs, home, bed = (folder / name for name in ("bin", "home", "testbed"))
    for directory in (programs, home, bed):
        directory.mkdir(parents=True)
    for program in _programs():
        (programs / program.name).symlink_to(program)
    return {
        "PATH": str(programs),
        "HOME": str(home),
        "ETCDPANEL_TESTBED": str(bed),
        "DOCKER_HOST": f"unix://{folder}/nowhere.sock",
    }


def _programs() -> list[Path]:
    """The first of each name counts, as on a PATH."""
    found: dict[str, Path] = {}
    for folder in SYSTEM:
        for program in sorted(Path(folder).glob("*")):
            if not program.name.startswith(DEPENDENCY_PREFIXES) and os.access(
                program, os.X_OK
            ):
                found.setdefault(program.name, program)
    return list(found.values())
