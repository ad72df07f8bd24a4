"""Recommended actions and the cluster state they are chosen from."""

from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.health.status import MemberStatus
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text
from clusters.core.tls.client_files import etcdctl_command

# Automatic repair stops after this many attempts in ten minutes.
MAX_REPAIRS = 3


class ActionKind(StrEnum):
    """The kind of a recommended action: a button, or a command to type (TYPE)."""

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
    """A recommended next step for a cluster.

    `words` is a short label, `does` describes the effect and `commands` are the shell
    commands that perform it. `member` is the affected member and `quota` the proposed
    quota in bytes. `fallback` is the action to take if the host is gone for good.
    """

    offer: ActionKind
    words: Text
    does: Text = NOTHING
    commands: tuple[str, ...] = ()
    member: str = ""
    quota: int | None = None
    fallback: ActionKind | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedVoter:
    """A voter as last observed. `cause` is the code for why it is down."""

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
    """A cluster's health and current operations, as input for a recommendation.

    `code` and `commands` come from the main issue of the health summary. `running` is
    the kind of the current operation, and `is_held` means it is paused. `unfinished` is
    the kind of the latest operation if it can be retried. `repairs` counts the repairs
    of the last ten minutes. `divergent_member` holds different data from the rest, and
    `corrupt_member` is named by a CORRUPT alarm. `lacks_credentials` means the cluster
    requires credentials that the panel does not have. `proposed_quota` is set when
    freeing space cannot help. `is_read_only` means that the panel may not maintain this
    external cluster.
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
    is_read_only: bool = False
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
        """Return an etcdctl command line addressed to one member."""
        endpoints = [self.spec.published_client(voter.spec)]
        return f"{etcdctl_command(endpoints, wants_login=self.wants_login)} {arguments}"
