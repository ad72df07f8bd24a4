"""The host check of a machine: its requirements, resources and etcd versions."""

import math
import re
import time
from dataclasses import replace

from clusters.core.errors import BackendError
from clusters.core.observed import HostFacts
from clusters.core.text import say
from clusters.drivers.releases.cache import UNUSED_SECONDS
from clusters.drivers.systemd.data_folder import RECORD_MOUNT
from clusters.drivers.systemd.releases import (
    LIST_RELEASES,
    MachineReleases,
    parse_installed,
)
from clusters.drivers.systemd.shell import Output, RemoteShell, Script
from clusters.drivers.systemd.volumes import WORKSPACE

MIN_SYSTEMD = 239
# sudo logs every use, so it is checked less often than the rest.
_CLEANUP_SECONDS = 600.0

_FACTS = Script(
    "check",
    """
report time "$(date +%s.%N)"
missing=
for program in find flock grep gzip ip journalctl sed sha256sum ss systemd-run useradd
do
    # Only root may be able to execute it.
    command -v $program >/dev/null || [ -e /usr/sbin/$program ] ||
        missing="$missing $program"
done
[ -z "$missing" ] || fail program_missing $missing
for path in $instances $volumes $releases; do
    case $(stat -L -c %a $path 2>/dev/null) in *[0246]) fail folder_private $path; esac
done
[ -z "$data_folder" ] || need_reachable "$data_folder"
report machine "$machine"
systemctl --version | report_lines systemd
report processors "$(nproc)"
[ -d $volumes ] || volumes=${volumes%/*}
report disk "$(stat -f -c '%a %b %S' $volumes)"
"""
    + LIST_RELEASES,
    root=False,
)

# Removes what a killed script left, and releases that no unit of any panel has used for
# a day. A folder whose lock is held is still in use.
_CLEAN_UP = Script(
    "clean-up",
    f"""
mkdir -p -m 700 $locks
{RECORD_MOUNT}
for path in $volumes/.tmp-* $volumes/.gone-*; do
    [ -e "$path" ] || continue
    volume=${{path##*/}}
    volume=${{volume#*-}}
    (
        flock -n 9 || exit 0
        {WORKSPACE}
        remove_work
        rm -rf --one-file-system "$volumes/.gone-$volume"
    ) 9>>"$locks/volume.$volume" || :
done
[ -d $releases ] || exit 0
find $releases -maxdepth 1 -name '.tmp-*' -mmin +60 -delete || :
for folder in $(find $releases -maxdepth 1 -type d -name '3.*.*' -mmin "+$minutes"); do
    grep -q -s -F "ExecStart=$folder/" $units/*.service && continue
    rm -f "$folder/etcd" "$folder/etcdctl" "$folder/etcdutl" && rmdir "$folder" || :
done
""",
)


class HostCheck:
    """Collects the facts of one machine, and removes its unused files now and then."""

    def __init__(self, shell: RemoteShell, releases: MachineReleases) -> None:
        self._shell = shell
        self._releases = releases
        self._cleaned_at = -math.inf
        self._cleaned_boot = ""
        self._address = self._loopback_id = ""

    def run(self) -> HostFacts:
        """Return the facts; an error is reported in them, not raised."""
        try:
            facts = self._collect()
        except BackendError as error:
            self._cleaned_at = -math.inf
            facts = HostFacts(
                usable=False, code=error.code, reason=error.text, cure=error.advice
            )
        keys = self._shell.ssh.fingerprints
        return replace(facts, host_key=keys.host_key, jump_host_key=keys.jump_host_key)

    def _collect(self) -> HostFacts:
        self._shell.ssh.connect()  # so that the login does not widen the time window
        started_at = time.time()
        output = self._shell.run(_FACTS)
        finished_at = time.time()
        systemd = self._check_systemd(output)
        if self._clean_up():
            self._address = self._shell.ssh.detect_address()
            self._loopback_id = self._shell.ssh.detect_loopback_id()
        installed = parse_installed(output)
        self._releases.keep_cached(installed)
        versions = self._releases.available(installed, "etcd")
        if not versions and installed.platform.archive_suffix is None:
            raise self._architecture_error(installed.platform.architecture)
        free, size, block = map(int, output.one("disk").split())
        clock = float(output.one("time"))
        return HostFacts(
            usable=True,
            engine=f"systemd {systemd}",
            engine_id=output.one("machine"),
            versions=tuple(map(str, versions)),
            pullable=self._releases.downloadable(installed),
            disk_free=free * block,
            disk_size=size * block,
            # The machine may have read its clock at any time during the command.
            clock_ahead=round(clock - min(max(clock, started_at), finished_at), 3),
            processors=int(output.one("processors")),
            address=self._address,
            loopback_id=self._loopback_id,
            architecture=installed.platform.architecture,
        )

    def _clean_up(self) -> bool:
        """Clean up if it is due, which also tests sudo; return whether it was."""
        is_recent = time.monotonic() - self._cleaned_at < _CLEANUP_SECONDS
        if is_recent and self._cleaned_boot == self._shell.boot:
            return False
        self._shell.run(_CLEAN_UP, {"minutes": UNUSED_SECONDS // 60})
        self._cleaned_at, self._cleaned_boot = time.monotonic(), self._shell.boot
        return True

    def _check_systemd(self, output: Output) -> int:
        found = re.search(r"\d+", output.one("systemd"))
        version = int(found[0]) if found else 0
        if version < MIN_SYSTEMD:
            raise BackendError(
                say(
                    "{machine} runs systemd {version}; the panel needs {minimum} or "
                    "newer.",
                    machine=self._shell.ssh.label,
                    version=version,
                    minimum=MIN_SYSTEMD,
                ),
                code="systemd_too_old",
                advice=say("Upgrade its operating system, or add it as a Docker host."),
            )
        return version

    def _architecture_error(self, architecture: str) -> BackendError:
        return BackendError(
            say(
                "{machine} has the architecture {architecture}, for which etcd "
                "publishes no releases.",
                machine=self._shell.ssh.label,
                architecture=architecture,
            ),
            code="release_wrong_platform",
            advice=say(
                "Use another machine, or build etcd for this one and add its folder "
                "to ETCDPANEL_ETCD_DIRS."
            ),
        )
