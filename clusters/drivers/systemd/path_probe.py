"""Path probes on a machine with systemd. They need no etcd, so uploads run meanwhile.

A transient unit holds the listening sockets, and bash connects. A machine that lacks
either program is left out of the check.
"""

from collections.abc import Sequence

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint
from clusters.core.text import say
from clusters.drivers.paths import (
    DIAL_SECONDS,
    Blocked,
    DirectDialer,
    ProbeSpec,
    classify_dial_error,
)
from clusters.drivers.systemd.ports import find_busy_ports
from clusters.drivers.systemd.shell import RemoteShell, Script

# systemd ends a probe that its worker could not remove.
_LIFETIME_SECONDS = 120

_CLOSE = Script(
    "close-probe",
    """
[ ! -e "/run/systemd/transient/$unit" ] || systemctl stop "$unit" 2>/dev/null || :
""",
)
# The first connection starts `sleep`, which keeps the sockets; the kernel accepts.
_OPEN = Script(
    "open-probe",
    _CLOSE.text
    + """
listener=$(command -v systemd-socket-activate) || exit 0
systemd-run --quiet --collect --unit="$unit" -p RuntimeMaxSec="$seconds" \\
    -p NoNewPrivileges=yes -p CapabilityBoundingSet= "$listener" "$@" sleep "$seconds"
while pid=$(systemctl show -p MainPID --value "$unit") && [ "$pid" != 0 ]; do
    if [ "$(ss -H -l -t -n -p | grep -c "pid=$pid,")" -ge $# ]; then
        report listening yes
        break
    fi
    sleep 0.02
done
""",
)
# One bash dials all targets at once. A target without a report has timed out.
_DIAL = Script(
    "dial",
    r"""
command -v bash >/dev/null || exit 0
dialer='
echo "@dialed yes"
for target; do
    if error=$({ : <>"/dev/tcp/${target%:*}/${target#*:}"; } 2>&1); then
        echo "@reached $target"
    else
        echo "@blocked $target ${error//[[:space:]]/ }"
    fi &
done
wait'
echo >&3
timeout "$seconds" bash -c "$dialer" dial "$@" >&3 || :
""",
    root=False,
)


class PathProbeMixin(DirectDialer):
    """Path probe methods of the systemd driver."""

    shell: RemoteShell

    def open_probe(self, probe: ProbeSpec) -> bool:
        if not probe.listen:
            return True
        output = self.shell.run(
            _OPEN,
            {
                "unit": _unit(probe.name),
                "seconds": _LIFETIME_SECONDS,
                "arguments": [f"--listen={one.address}" for one in probe.listen],
            },
        )
        if output.one("listening"):
            return True
        for one in probe.listen:
            if find_busy_ports(self.shell, one.host, [one.port]):
                raise _port_in_use_error(one)
        return False

    def dial(self, name: str, targets: Sequence[Endpoint]) -> Blocked | None:  # noqa: ARG002 (any process of the machine can dial)
        by_address = {target.address: target for target in targets}
        output = self.shell.run(
            _DIAL, {"seconds": DIAL_SECONDS, "arguments": list(by_address)}
        )
        if not output.one("dialed"):
            return None
        errors = dict(line.partition(" ")[::2] for line in output.all("blocked"))
        return {
            target: classify_dial_error(errors.get(address, ""))
            for address, target in by_address.items()
            if address not in output.all("reached")
        }

    def close_probe(self, name: str) -> None:
        self.shell.run(_CLOSE, {"unit": _unit(name)})


def _unit(name: str) -> str:
    return f"etcdpanel.{name}.service"


def _port_in_use_error(endpoint: Endpoint) -> BackendError:
    return BackendError(
        say(
            "Port {port} of {address} is already in use.",
            port=endpoint.port,
            address=endpoint.host,
        ),
        code="port_in_use",
        advice=say("Stop the program that uses the port, or choose other ports."),
    )
