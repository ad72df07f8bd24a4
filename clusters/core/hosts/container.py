"""Description of a member's container, shared by the driver and the exports.

The Docker driver turns it into the engine's create call; exports turn it into a `docker
run` line, a systemd unit or a Compose service.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from clusters.core.spec import ClusterSpec, MemberSpec

DATA_DIR = "/var/lib/etcd"
# The folder with a member's certificates. It is on the volume, which exports reuse.
FILES_FOLDER = "discovery"
FILES_DIR = f"{DATA_DIR}/{FILES_FOLDER}"
ETCD = "/usr/local/bin/etcd"
# Open file limit of a process member; containers get their engine's default.
OPEN_FILES = 65_536


@dataclass(frozen=True, kw_only=True, slots=True)
class ContainerLimits:
    """A container's privileges, resource limits and log settings.

    `memory` and `cpus` are set by the user for each member (see `container_settings`).
    The log driver is always set, because an engine's default may be unreadable or never
    rotate.
    """

    dropped: tuple[str, ...]
    security: tuple[str, ...]
    read_only: bool
    tmpfs: Mapping[str, str]
    processes: int
    memory: str = ""
    cpus: str = ""
    log_driver: str
    log_options: Mapping[str, str]


DEFAULT_LIMITS = ContainerLimits(
    dropped=("ALL",),
    security=("no-new-privileges",),
    read_only=True,
    tmpfs={"/tmp": "rw,noexec,nosuid,nodev,size=64m"},  # noqa: S108 (inside it)
    # A member needs a few dozen threads; this only stops runaway processes.
    processes=4096,
    log_driver="json-file",
    log_options={"max-size": "10m", "max-file": "3"},
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Container:
    """The container of one member.

    `command` is the full command, regardless of the image's entry point. `published`
    maps container ports to host ports on `bind_address`. Without a `network`, the
    host's network is used. `address` is a fixed IP address on the network, and
    `name_servers` resolve names outside it. `labels` are set by the user.
    """

    name: str
    image: str
    command: tuple[str, ...]
    volume: str
    hostname: str = ""
    network: str = ""
    aliases: tuple[str, ...] = ()
    address: str = ""
    bind_address: str = ""
    published: Mapping[int, int] = field(default_factory=dict)
    name_servers: tuple[str, ...] = ()
    restart: str = "no"
    labels: Mapping[str, str] = field(default_factory=dict)
    bounds: ContainerLimits = DEFAULT_LIMITS


def network_aliases(spec: ClusterSpec, member: MemberSpec) -> tuple[str, ...]:
    """Return the names that the engine resolves to the member on its network.

    The member's DNS zone name is included because peers look it up on every reconnect,
    so a formed cluster survives without its name server. That name is not used as the
    hostname, which Linux limits to 64 characters. For a published member it must
    resolve to the machine instead, where the advertised ports are.
    """
    peer_name = (spec.host_name(member),) if spec.peers_by_name(member) else ()
    names = (member.name, *peer_name, *member.aliases)
    return tuple(dict.fromkeys(names))
