"""Recommended actions and the cluster state they are chosen from."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.cluster_finding import Remedy
from clusters.core.errors import Problem
from clusters.core.external.incidents import Incident
from clusters.core.health.lost_data import is_lost
from clusters.core.health.reachability import UNREACHABLE_CAUSES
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
    DISCONNECT = "disconnect"
    REPLACE = "replace"
    RECOVER = "recover"
    START = "start"
    RESTART = "restart"
    REMOVE = "remove"
    REPLACE_CA = "replace_ca"
    FREE_SPACE = "free_space"
    CLEAR_ALARMS = "clear_alarms"
    RAISE_QUOTA = "raise_quota"
    HOSTS = "hosts"
    MEMBER = "member"
    REPAIR_COMMANDS = "repair_commands"
    TYPE = "type"
    NO_WAY_OUT = "no_way_out"


# Recommended only after a guard has refused what the health check advises.
OVERRIDING_ACTIONS = frozenset({ActionKind.REMOVE, ActionKind.NO_WAY_OUT})


@dataclass(frozen=True, kw_only=True, slots=True)
class PanelRequest:
    """A panel action with its arguments, as a REST request and as a command line.

    `body` accepts the `warnings` and confirms the action; `command` asks the user,
    except whether to replace a member that may still have its data.
    """

    method: str
    path: str
    body: Mapping[str, Any]
    command: str
    warnings: tuple[Problem, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class RecommendedAction:
    """A recommended next step for a cluster.

    `words` is a short label and `does` describes the effect. A panel action has a
    `request`; anything else has shell `commands` to run on `host`. `member` is the
    affected member and `quota` the proposed quota in bytes. `fallback` is the panel
    action to take if the member does not return. The step for a `finding` has its
    `remedy`. If it `is_automatic`, the user only waits for the panel's repair.
    """

    offer: ActionKind
    words: Text
    does: Text = NOTHING
    commands: tuple[str, ...] = ()
    member: str = ""
    quota: int | None = None
    fallback: ActionKind | None = None
    host: str = ""
    request: PanelRequest | None = None
    fallback_request: PanelRequest | None = None
    finding: str = ""
    remedy: Remedy | None = None
    is_automatic: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class GuardResult:
    """The problems that an action would have if it were requested now.

    `confirm` is the name to confirm it with, and `host` that of a new member.
    """

    problems: tuple[Problem, ...] = ()
    confirm: str = ""
    host: str = ""

    @property
    def refusal(self) -> Text:
        return next((p.text for p in self.problems if not p.can_accept), NOTHING)


# Validates a kind of action, with the member and quota of a recommendation.
Guard = Callable[[ActionKind, RecommendedAction], GuardResult]


@dataclass(frozen=True, kw_only=True, slots=True)
class HostTrouble:
    """Why a host is unusable. `new_key` is an SSH host key that is not pinned."""

    code: str = ""
    cure: Text = NOTHING
    new_key: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedVoter:
    """A voter as last observed. `cause` is the code for why it is down.

    `seconds` is how long it has had this status.
    """

    spec: MemberSpec
    status: str
    serves: bool = False
    cause: str = ""
    is_host_usable: bool = True
    host_trouble: HostTrouble = HostTrouble()
    seconds: float = 0

    @property
    def is_lost(self) -> bool:
        return is_lost(self.status, self.cause)

    @property
    def is_unreachable(self) -> bool:
        return self.cause in UNREACHABLE_CAUSES or not self.is_host_usable

    @property
    def is_stopped(self) -> bool:
        return self.status == MemberStatus.UNSTARTED


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterSituation:
    """A cluster's health and current operations, as input for a recommendation.

    `code` and `commands` come from the main issue of the health summary. `running` is
    the kind of the current operation, and `is_held` means it is paused. `unfinished` is
    the kind of the latest operation if it can be retried. `repairs` counts the repairs
    of the last ten minutes. `corrupt_member` is named by a CORRUPT alarm; a former
    member is given by its ID. `lacks_credentials` means the cluster requires
    credentials that the panel does not have. `space` is set if the database may be
    short of it. `is_read_only` means that the panel may not maintain this external
    cluster. `operation` is the ID of the latest operation, and `found_id` a cluster ID
    that differs from the stored one. Only an external cluster has an `incident`.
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
    corrupt_member: str = ""
    space: SpaceFacts | None = None
    space_fixes: int = 0  # whose safety snapshots are still kept
    rejection: Text = NOTHING  # why a worker has just rejected a fix of the space
    is_outdated: bool = False
    has_expired_ca: bool = False  # only known for a stopped cluster
    operation: str = ""
    found_id: str = ""
    snapshot_before_reset: str = ""  # its short ID
    incident: Incident | None = None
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
