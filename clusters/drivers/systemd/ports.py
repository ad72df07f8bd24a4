"""The ports on which programs of a machine listen."""

import re
from collections.abc import Iterable, Mapping, Sequence

from clusters.core.errors import BackendError
from clusters.core.spec import ANY_ADDRESS
from clusters.core.text import say
from clusters.drivers.systemd.shell import RemoteShell, Script

_LISTENERS = Script(
    "list-ports",
    """
addresses=$(ip -o address)
listeners=$(ss -H -l -t -n ${is_root:+-p -e})
report_text address "$addresses"
report_text listener "$listeners"
""",
    root=False,
)
_LISTENER = re.compile(r"LISTEN\s+\d+\s+\d+\s+\[?([^\s\]%]+)\S*:(\d+)\s")
_ADDRESS = re.compile(r"\sinet6? ([^/\s]+)")
_PROCESS = re.compile(r'users:\(\("([^"]*)",pid=(\d+)')
_UNIT = re.compile(r"cgroup:\S*/([^/\s]+\.service)")
_USER = re.compile(r"uid:(\d+)")


def find_busy_ports(
    shell: RemoteShell, address: str, ports: Iterable[int], besides: str = ""
) -> Mapping[int, str]:
    """Map each port that cannot be bound to its owner, or to "" if unknown."""
    wanted = frozenset(ports)
    if not wanted:
        return {}
    output = shell.run(_LISTENERS)
    own = {*_ADDRESS.findall("\n".join(output.all("address"))), ANY_ADDRESS}
    if address not in own and not address.startswith("127."):
        raise _address_error(shell.ssh.label, address, own)
    if not find_owners(output.all("listener"), address, wanted, besides):
        return {}
    # Only root sees the processes of other users.
    output = shell.run(_LISTENERS._replace(root=True))
    return find_owners(output.all("listener"), address, wanted, besides)


def find_owners(
    listeners: Sequence[str], address: str, ports: frozenset[int], besides: str = ""
) -> dict[int, str]:
    """Return the owners of the ports, from the output of `ss`."""
    owners = {}
    for line in listeners:
        found = _LISTENER.match(line)
        if found is None or int(found[2]) not in ports:
            continue
        # `ss` prints `*` for a socket of both IP versions, and `::` for IPv6 only.
        bound = found[1].removeprefix("::ffff:")
        covers_it = address == ANY_ADDRESS and ":" not in bound and bound != besides
        if covers_it or bound in {address, ANY_ADDRESS, "*"}:
            owners[int(found[2])] = _describe_owner(line)
    return owners


def _describe_owner(line: str) -> str:
    if process := _PROCESS.search(line):
        return f"{process[1]} (pid {process[2]})"
    if unit := _UNIT.search(line):
        return unit[1]
    user = _USER.search(line)
    return f"uid {user[1]}" if user else ""


def _address_error(machine: str, address: str, own: Iterable[str]) -> BackendError:
    usable = sorted(a for a in own if ":" not in a and a != ANY_ADDRESS)
    return BackendError(
        say(
            "{address} is not an address of {machine}, which has {addresses}.",
            address=address,
            machine=machine,
            addresses=", ".join(usable),
        ),
        code="address_not_here",
        advice=say(
            "Use one of these as the host's advertise address or the cluster's bind "
            "address. A member cannot listen on a NAT address."
        ),
    )
