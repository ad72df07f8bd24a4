"""The container of a member, described once for all who render it.

The Docker driver turns it into the engine's create call; exports turn it into a `docker
run` line, a systemd unit or a Compose service.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from clusters.core.spec import ClusterSpec, MemberSpec

DATA_DIR = "/var/lib/etcd"
ETCD = "/usr/local/bin/etcd"
# Of a member that runs as a process; a container has what its engine gives to all.
OPEN_FILES = 65_536


@dataclass(frozen=True, kw_only=True, slots=True)
class ContainerLimits:
    """The limits of a container: its rights, its resources and its log.

    `memory` and `cpus` are what its user allows each member (core.container_settings).
    The log driver is always set: an engine's default may be one that cannot be read, or
    one that never rotates.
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
    # A member has some dozens of threads; this is for what should never run in it.
    processes=4096,
    log_driver="json-file",
    log_options={"max-size": "10m", "max-file": "3"},
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Container:
    """The container of one member.

    `command` is all that runs, whatever entry point the image has. `published` has the
    ports of the host by those inside, on `bind_address`. Without a `network` it shares
    that of its host. An `address` is a fixed one on the network; `name_servers` are
    asked for names that nothing on the network has. `labels` are the user's own.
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
    """What the engine itself answers to on the members' network.

    A name of a zone is one of them, for peers look it up at each reconnect: a cluster
    that has formed then lives on without its name server. It is not the host name,
    which Linux ends at 64 characters.
    """
    names = (member.name, spec.host_name(member), *member.aliases)
    return tuple(dict.fromkeys(names))
