"""Objects of the fake engine: networks, volumes, instances and member data."""

from dataclasses import dataclass, field


class FakeEngineError(Exception):
    """The fake engine rejected a call."""

    def __init__(self, code: str, message: str) -> None:
        self.code = code
        super().__init__(message)


@dataclass
class Data:
    """Data that a member stores in its volume from its first start."""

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
    db_size: int = 0  # in addition to the size in use
    alarmed: list[int] = field(default_factory=list)  # IDs, even of removed members
    cluster_version: str = ""  # major.minor
    downgrade_target: str = ""  # major.minor, during a downgrade
    other_hash: int = 0  # set if the data diverged
    leader: int = 0  # preferred leader, while it runs
    users: dict[str, str] = field(default_factory=dict)  # non-empty enables auth
    auth: dict = field(default_factory=dict)  # see FakeAuthStore
    removed: tuple = ()  # IDs that a request removed
    forced_out: tuple = ()  # IDs that force-new-cluster removed, with the next revision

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
    is_chosen: bool = False  # explicit subnet, so fixed addresses are allowed
    foreign_aliases: dict[str, str] = field(default_factory=dict)  # alias -> container


@dataclass
class Volume:
    name: str
    labels: dict[str, str]
    data: Data | None = None
    is_restored: bool = False
    is_damaged: bool = False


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
    trusted_cas: str = ""  # for clients, as read at the last start
    udp: tuple[int, int] | None = None  # services: internal, published
    is_proxy: bool = False
    is_frozen: bool = False  # until its next start
    join_state: str = ""  # the name of a JoinState, until its next start
    has_registered: bool = False  # since its last start
    host: str = ""  # the link to the engine through which a member was created

    @property
    def networks(self) -> list[str]:
        return [name for name in (self.network, *self.others) if name]

    def names_on(self, network: str) -> list[str]:
        """Return the instance's DNS names on a network."""
        if network == self.network:
            return [self.name, *filter(None, [self.hostname]), *self.aliases]
        return [self.name, *self.others[network]] if network in self.others else []
