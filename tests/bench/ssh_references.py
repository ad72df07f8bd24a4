"""A shell script and an Ansible playbook that create a cluster over SSH.

Both install the panel's own units under other names, so flags and hardening are equal.
"""

import hashlib
import os
import re
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from clusters.core.hosts import systemd_layout as layout
from tests.bench import pairs
from tests.bench.readiness import await_all
from tests.machines.bed import in_parallel
from tests.machines.machine import Machine

SOURCES = Path(__file__).parent / "references"
SECONDS = 300
_REMOVE_MEMBER = (
    "systemctl disable reference; systemctl kill --signal=KILL reference;"
    " systemctl stop reference; rm /etc/systemd/system/reference.service;"
    " systemctl daemon-reload; rm -r /var/lib/reference"
)


class SshReferences:
    """The references, modeled on the panel's cluster that runs on the machines now."""

    def __init__(
        self,
        machines: Sequence[Machine],
        *,
        key_file: Path,
        etcd: Path,
        endpoints: list[str],
        folder: Path,
    ) -> None:
        self._machines, self._etcd = machines, etcd
        self._endpoints, self._folder = endpoints, folder
        self._names = [machine.name for machine in machines]
        # Not timed, because the panel also computes it only once.
        self._checksum = hashlib.sha256(etcd.read_bytes()).hexdigest()
        hosts = "".join(f"Host {m.name}\nHostName {m.address}\n" for m in machines)
        (folder / "ssh_config").write_text(
            f"{hosts}Host *\nUser admin\nIdentityFile {key_file}\nIdentityAgent none\n"
            f"UserKnownHostsFile {folder}/known_hosts\nLogLevel error\n"
            "StrictHostKeyChecking accept-new\nBatchMode yes\n"
            # The default, sntrup761, costs OpenSSH several times as much CPU time.
            "KexAlgorithms curve25519-sha256\n"
            "Ciphers aes128-gcm@openssh.com\n"  # the panel's first choice
        )
        for machine in machines:
            unit = machine.run(f"cat {layout.UNITS_DIR}/{layout.unit_name('*')}")
            (folder / f"{machine.name}.service").write_text(_renamed(unit))

    def run_script(self) -> pairs.Timed:
        script = SOURCES / "create_cluster.sh"
        arguments = self._folder, self._etcd, self._checksum, *self._names
        return self._timed(["bash", script, *map(str, arguments)], {})

    def run_playbook(self, program: Path) -> pairs.Timed:
        command = [
            *(program, SOURCES / "create_cluster.yml"),
            *("--inventory", ",".join(self._names)),
            *("--extra-vars", f"folder={self._folder} etcd={self._etcd}"),
        ]
        multiplexing = "-o ControlMaster=auto -o ControlPersist=5s"
        settings = {
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_HOME": str(self._folder),
            "ANSIBLE_SSH_CONTROL_PATH_DIR": str(self._folder),
            "ANSIBLE_PIPELINING": "true",
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
            "ANSIBLE_SSH_ARGS": f"-F {self._folder}/ssh_config {multiplexing}",
        }
        return self._timed(command, settings)

    def _timed(
        self, command: list[str | Path], settings: dict[str, str]
    ) -> pairs.Timed:
        began = time.monotonic()
        done = subprocess.run(
            command,
            env=os.environ | settings,
            input="",
            capture_output=True,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        if done.returncode:
            raise RuntimeError(f"{command[1]} failed:\n{done.stdout}{done.stderr}")
        started = time.monotonic() - began
        await_all(self._endpoints)
        took = time.monotonic() - began
        in_parallel(lambda machine: machine.run(_REMOVE_MEMBER), self._machines)
        return took, {"install and start": started, "all serve": took - started}


def uninstall_etcd(machine: Machine) -> None:
    """Remove both sides' binaries and users, as on a machine that was never used."""
    machine.run(
        f"rm -rf {layout.RELEASES_DIR} /opt/reference;"
        f" userdel {layout.USER}; userdel reference; sync"
    )


def _renamed(unit: str) -> str:
    for pattern, replacement in (
        (r"(?m)^#.*\n", ""),
        (rf"{layout.RELEASES_DIR}/[\d.]+", "/opt/reference"),
        (
            re.escape(layout.data_dir("VOLUME")).replace("VOLUME", "[^/]+"),
            "/var/lib/reference",
        ),
        (layout.USER, "reference"),
        ("Restart=no", "Restart=on-failure"),
    ):
        unit = re.sub(pattern, replacement, unit)
    return unit
