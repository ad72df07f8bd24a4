"""One thing to do about a cluster, and what the choice of it depends on."""

from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.health import MemberStatus
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text

# After so many repairs in ten minutes the panel pauses: they did not help.
MAX_REPAIRS = 3


class ActionKind(StrEnum):
    """How an act is offered: what the panel does is a button, the rest is typed."""

    NOTHING = "nothing"
    WATCH = "watch"
    RESUME = "resume"
    RETRY = "retry"
    ACCEPT = "accept"
    ADOPT = "adopt"
    DELETE = "delete"
    REPLACE = "replace"
    RECOVER = "recover"
    START = "start"
    FREE_SPACE = "free_space"
    CLEAR_ALARMS = "clear_alarms"
    RAISE_QUOTA = "raise_quota"
    HOSTS = "hosts"
    MEMBER = "member"
    TYPE = "type"


@dataclass(frozen=True, kw_only=True, slots=True)
class RecommendedAction:
    """What to do in a short phrase; `does` says what comes of it, `commands` do it.

    `member` is the one that it is about, `quota` the proposed quota in bytes.
    """

    offer: ActionKind
    words: Text
    does: Text = NOTHING
    commands: tuple[str, ...] = ()
    member: str = ""
    quota: int | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedVoter:
    """A voter as it was last seen. `cause` is the code of why it is down."""

    spec: MemberSpec
    status: str
    serves: bool = False
    cause: str = ""
    is_host_usable: bool = True

    @property
    def is_stopped(self) -> bool:
        return self.status == MemberStatus.UNSTARTED


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterSituation:
    """A cluster with its verdict, and what the panel does about it.

    `code` and `commands` are those of the concern that leads the verdict. `running` is
    the kind of the operation that runs, or `is_held` by a pause. `unfinished` is that
    of the newest one when it can be retried; `repairs` counts those of the last ten
    minutes. `divergent_member` is a member that holds other data than the rest. `lacks_credentials`: the
    panel has no login to a cluster that wants one. `corrupt_member` is a member that a CORRUPT
    alarm names. `proposed_quota` is set when freeing space cannot help.
    """

    spec: ClusterSpec
    state: str
    code: str = ""
    commands: tuple[str, ...] = ()
    voters: tuple[ObservedVoter, ...] = ()
    is_paused: bool = False
    has_formed: bool = True
    can_accept: bool = False
    wants_login: bool = False
    lacks_credentials: bool = False
    running: str = ""
    is_held: bool = False
    unfinished: str = ""
    repairs: int = 0
    divergent_member: str = ""
    corrupt_member: str = ""
    proposed_quota: int | None = None
    down: tuple[ObservedVoter, ...] = field(init=False)
    serving: tuple[ObservedVoter, ...] = field(init=False)

    def __post_init__(self) -> None:
        down = tuple(voter for voter in self.voters if not voter.serves)
        serving = tuple(voter for voter in self.voters if voter.serves)
        object.__setattr__(self, "down", down)
        object.__setattr__(self, "serving", serving)

    def etcdctl(self, voter: ObservedVoter, arguments: str) -> str:
        """The line that asks one member for something."""
        user = " --user=root" if self.wants_login else ""
        return f"etcdctl --endpoints={self.spec.endpoint(voter.spec)}{user} {arguments}"
