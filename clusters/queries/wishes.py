"""What is asked of the members of a cluster, with all that it is judged by."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from clusters.core.container_settings import ContainerChanges
from clusters.core.member_rules import ObservedMembers
from clusters.core.option_changes import OptionChanges
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.models.operation import OperationKind


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeRequest:
    """What is asked of the members of a cluster.

    `member` is the one that it is about. A new one is called `name` and runs on one of
    the `hosts`; the panel chooses where they are empty. `size` is that of a resize, and
    `options` are those to change, None for etcd's own default; `container` has what is
    to change of the members' containers (core.container_settings). `version` is the
    release to run next, in an `image` if the panel cannot tell which; empty: the next
    one on the way. What somebody changed by hand is kept, or taken back if not `keeps`.
    If a member does not come back, all are taken back; with `pause_on_failure`, a
    person decides. `no_snapshot`: none is taken before an upgrade or a shrinking.
    """

    kind: OperationKind
    member: str = ""
    name: str = ""
    size: int = 0
    hosts: tuple[str, ...] = ()
    options: OptionChanges = field(default_factory=dict)
    container: ContainerChanges = field(default_factory=dict)
    keeps: bool = False
    version: str = ""
    image: str = ""
    pause_on_failure: bool = False
    no_snapshot: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeContext:
    """A wish with all that it is judged by."""

    spec: ClusterSpec
    change_request: ChangeRequest
    observed: ObservedMembers
    candidates: Mapping[str, HostCandidate]
    manual_changes: Mapping[str, Any]
    db_size: int
    has_authentication: bool = False

    @property
    def member(self) -> MemberSpec:
        return self.spec.member(self.change_request.member)
