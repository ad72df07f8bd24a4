"""The kinds of changes in a cluster's plan. A rollout stores each as its fields."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.etcd.releases import Version
from clusters.core.hosts.container_settings import ContainerChanges, with_settings
from clusters.core.reconfiguration.options import OptionChanges, apply_option_changes
from clusters.core.request import ClusterRequest
from clusters.core.rollouts.differences import is_spread
from clusters.core.rollouts.fields import PROTECTED, THRESHOLDS, WINDOW
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.tls_state import TlsMode
from clusters.models.operation import OperationKind
from clusters.queries.members.change_requests import ChangeRequest


@dataclass(frozen=True, slots=True)
class Create:
    """The create request, as a file gives it, with the defaults of its release."""

    request: Mapping[str, Any]
    kind: str = OperationKind.CREATE

    def to_request(self, accept: Iterable[str]) -> ClusterRequest:
        given = {n: x for n, x in self.request.items() if x or n == "size"}
        for name in ("options", "labels"):
            given[name] = {
                k: v for k, v in given.get(name, {}).items() if v is not None
            }
        return ClusterRequest.from_json(given | {"accept": accept})


@dataclass(frozen=True, slots=True)
class MemberOperation:
    """An operation on the members, with those fields of ChangeRequest that it needs."""

    kind: str
    options: OptionChanges = field(default_factory=dict)
    container: ContainerChanges = field(default_factory=dict)
    version: str = ""
    image: str = ""
    size: int = 0
    hosts: Sequence[str] = ()
    bind_address: str = ""

    def to_request(self) -> ChangeRequest:
        return ChangeRequest(
            kind=OperationKind(self.kind),
            options=self.options,
            container=self.container,
            version=self.version,
            image=self.image,
            size=self.size,
            hosts=tuple(self.hosts),
            bind_address=self.bind_address,
            by_rollout=True,
        )

    def is_in_effect(self, spec: ClusterSpec) -> bool:  # noqa: PLR0911 (one per kind)
        """Return whether an earlier change, or a user, has left nothing to do."""
        match self.kind:
            case OperationKind.UPGRADE:
                now, goal = Version.parse(spec.version), Version.parse(self.version)
                return bool(now and goal and now >= goal) and self.image in (
                    "",
                    spec.image,
                )
            case OperationKind.DOWNGRADE:
                return spec.version == self.version and self.image in ("", spec.image)
            case OperationKind.RESIZE:
                return spec.size == self.size == len(spec.peers)
            case OperationKind.MOVE:
                return is_spread(spec, list(self.hosts))
            case OperationKind.BIND:
                return spec.bind_address == self.bind_address
            case OperationKind.ENABLE_TLS:
                return spec.tls.mode != TlsMode.OFF
            case _:
                options = apply_option_changes(spec.options, self.options)
                return (
                    with_settings(replace(spec, options=options), self.container)
                    == spec
                )


@dataclass(frozen=True, slots=True)
class Schedule:
    """Fields of the snapshot schedule."""

    values: Mapping[str, int | None]
    kind: str = "schedule"


@dataclass(frozen=True, slots=True)
class AutoDefragment:
    """A threshold of None stays as it is."""

    enabled: bool
    percent: int | None = None
    min_size: int | None = None
    kind: str = "auto_defragment"


@dataclass(frozen=True, slots=True)
class Window:
    """Without `values`, the cluster follows the default window."""

    values: Mapping[str, Any] | None
    kind: str = WINDOW


@dataclass(frozen=True, slots=True)
class ServerNames:
    """The extra names of the server certificates."""

    names: Sequence[str]
    kind: str = "server_names"


@dataclass(frozen=True, slots=True)
class Protection:
    """Whether the cluster refuses to be deleted or disconnected."""

    enabled: bool
    kind: str = PROTECTED


@dataclass(frozen=True, slots=True)
class CheckHealth:
    """Stands in for the changes of a cluster at which the last rollout stopped."""

    kind: str = "check_health"


Setting = Schedule | AutoDefragment | Window | ServerNames | Protection
Change = Create | MemberOperation | Setting | CheckHealth
_CLASSES: Mapping[str, type[Change]] = {
    OperationKind.CREATE: Create,
    "schedule": Schedule,
    "auto_defragment": AutoDefragment,
    WINDOW: Window,
    "server_names": ServerNames,
    PROTECTED: Protection,
    "check_health": CheckHealth,
}
# The fields of a definition that a change without an operation sets
SETTINGS_BY_KIND = {
    "schedule": {"snapshots"},
    "auto_defragment": {"auto_defragment", THRESHOLDS},
    WINDOW: {WINDOW},
    "server_names": {"server_names"},
    PROTECTED: {PROTECTED},
}
_TITLES = {
    OperationKind.CREATE: say("Create the cluster"),
    OperationKind.CONFIGURE: say("Change the options, one member at a time"),
    OperationKind.ENABLE_TLS: say("Serve TLS beside plain connections"),
    "check_health": say("Check its health again: the last rollout stopped here"),
    "schedule": say("Change the snapshot schedule"),
    "server_names": say("Change the extra server names"),
    "auto_defragment": say("Change automatic defragmentation"),
    WINDOW: say("Change the maintenance window"),
    PROTECTED: say("Remove the protection"),
}


def load_change(stored: Mapping[str, Any]) -> Change:
    return _CLASSES.get(stored["kind"], MemberOperation)(**stored)


def find_overwritten(
    change: Change, before: Mapping[str, Any], now: Mapping[str, Any]
) -> list[str]:
    """Return the fields that differ between two definitions, and that it would set."""
    names = list(SETTINGS_BY_KIND.get(change.kind, ()))
    if isinstance(change, MemberOperation):
        names += [*change.container, *(["options"] if change.options else [])]
        names += ["bind_address"] if change.bind_address else []
        names += ["version"] if change.kind == OperationKind.DOWNGRADE else []
    return [name for name in names if name in before and before[name] != now[name]]


def get_title(change: Change) -> Text:  # noqa: PLR0911 (one per kind)
    match change:
        case MemberOperation(kind=OperationKind.UPGRADE):
            return say("Upgrade to {version}", version=change.version)
        case MemberOperation(kind=OperationKind.DOWNGRADE):
            return say("Downgrade to {version}", version=change.version)
        case MemberOperation(kind=OperationKind.RESIZE):
            return say("Change the number of members to {size}", size=change.size)
        case MemberOperation(kind=OperationKind.MOVE):
            return say("Spread the members over {hosts}", hosts=", ".join(change.hosts))
        case MemberOperation(kind=OperationKind.BIND):
            return say(
                "Change the bind address to {address}", address=change.bind_address
            )
        case Protection(enabled=True):
            return say("Protect from deletion")
        case _:
            return _TITLES[change.kind]
