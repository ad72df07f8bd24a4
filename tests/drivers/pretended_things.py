"""What a pretended engine has: networks, volumes, instances and their data."""

from dataclasses import dataclass, field


class FakeEngineError(Exception):
    """The engine says no."""

    def __init__(self, code: str, message: str) -> None:
        self.code = code
        super().__init__(message)


@dataclass
class Data:
    """What a member keeps in its volume from its first start on."""

    member_id: int
    cluster_id: int
    name: str
    initial: dict[str, list[str]]
    ids: dict[str, int]
    client_urls: list[str]
    formed: bool = False
    revision: int = 1
    compacted: int = 0
    learners: set[int] = field(default_factory=set)
    alarms: list[str] = field(default_factory=list)
    db_size: int = 0  # beyond what is in use
    alarmed: list[int] = field(default_factory=list)  # IDs, also of who has left
    cluster_version: str = ""  # the line by which all members work together
    downgrade_target: str = ""  # the line below, while a downgrade is under way
    other_hash: int = 0  # of one whose data differ
    leader: int = 0  # who was told to lead, as long as it can
    users: dict[str, str] = field(default_factory=dict)  # with any, it wants a login

    @property
    def voters(self) -> int:
        return len(self.initial) - len(self.learners)

    @property
    def is_removed(self) -> bool:
        return self.member_id not in self.ids.values()


@dataclass
class Network:
    id: str
    name: str
    labels: dict[str, str]
    subnet: str = ""
    is_chosen: bool = False  # somebody named the subnet, so addresses may be fixed
    strangers: dict[str, str] = field(default_factory=dict)  # alias -> container


@dataclass
class Volume:
    name: str
    labels: dict[str, str]
    data: Data | None = None
    is_restored: bool = False


@dataclass
class Instance:
    id: str
    name: str
    member: str
    labels: dict[str, str]
    network: str
    version: str = ""
    volume: str = ""
    flags: list[str] = field(default_factory=list)
    ports: dict[int, tuple[str, int]] = field(default_factory=dict)
    state: str = "created"
    started: float = 0.0
    started_at: str = ""
    exit_code: int | None = None
    restarts: int = 0
    restart_policy: str = "no"
    lines: list[str] = field(default_factory=list)
    address: str = ""
    hostname: str = ""
    aliases: list[str] = field(default_factory=list)
    name_servers: list[str] = field(default_factory=list)
    others: dict[str, list[str]] = field(default_factory=dict)  # networks, aliases
    files: dict[str, str] = field(default_factory=dict)
    udp: tuple[int, int] | None = None  # of a service: inside, published
    is_proxy: bool = False
    has_registered: bool = False  # in this very life

    @property
    def networks(self) -> list[str]:
        return [name for name in (self.network, *self.others) if name]

    def names_on(self, network: str) -> list[str]:
        """What it is called there."""
        if network == self.network:
            return [self.name, *filter(None, [self.hostname]), *self.aliases]
        return [self.name, *self.others[network]] if network in self.others else []
