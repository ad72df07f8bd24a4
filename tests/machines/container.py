"""The container that stands for a machine: its configuration, disk and privileges."""

import json
import shutil
from pathlib import Path

from tests.machines.bed import Bed, execute

DOCKER_PORT = 2376
SET_LABEL = "etcdpanel-testbed.machines"

# Enough for systemd. Unlike --privileged, these give no access to the host's devices.
_SYSTEMD_OPTIONS = (
    *("--tty", "--network=none", "--cgroupns=private", "--env=container=docker"),
    *("--cap-add=SYS_ADMIN", "--cap-add=NET_ADMIN", "--cap-add=SYS_PTRACE"),
    *("--security-opt=apparmor=unconfined", "--tmpfs=/run", "--tmpfs=/run/lock"),
)
# The default profile forbids pivot_root and keyctl, which runc needs.
_DOCKER_OPTIONS = ("--security-opt=seccomp=unconfined",)


def write_engine_config(config: Path, engine: str) -> None:
    settings = {
        "hosts": ["unix:///run/docker.sock", f"tcp://0.0.0.0:{DOCKER_PORT}"],
        "tlsverify": True,
        "tlscacert": "/etc/machine/ca.pem",
        "tlscert": "/etc/machine/server.pem",
        "tlskey": "/etc/machine/server.key",
    }
    if engine == "new":
        settings["userland-proxy-path"] = "/usr/local/sbin/docker-proxy"
    (config / "daemon.json").write_text(json.dumps(settings))


def create_engine_data(bed: Bed, data: Path, engine: str) -> None:
    """Create an engine's data folder, with the offline images if it is the old one."""
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir()
    if engine == "old":
        execute("cp", "--archive", bed.image_store / "image", data)
        execute("cp", "--archive", "--link", bed.image_store / "overlay2", data)


def create_container(
    bed: Bed, name: str, folder: Path, engine: str, *options: str
) -> None:
    """Create it with the files in `folder`. An empty `engine` means no Docker."""
    words = [*_SYSTEMD_OPTIONS, f"--volume={folder}/config:/etc/machine:ro", *options]
    words += [f"--volume={shared}:{shared}:ro" for shared in bed.shared]
    if engine:
        create_engine_data(bed, folder / "docker", engine)
        words += [*_DOCKER_OPTIONS, f"--volume={folder}/docker:/var/lib/docker"]
    if engine == "new":
        words += [
            f"--volume={bed.new_engine}:/usr/local/sbin:ro",
            "--env=DOCKER_API_VERSION=1.44",  # Debian's client is too old by default
        ]
    bed.docker("create", f"--name={name}", *words, bed.image)
