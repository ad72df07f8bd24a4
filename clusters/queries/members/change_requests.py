"""A requested change to a cluster's members, and its validation context."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from clusters.core.hosts.container_settings import ContainerChanges
from clusters.core.members.validation import ObservedMembers
from clusters.core.reconfiguration.options import OptionChanges
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec, SafetySnapshot
from clusters.models.operation import OperationKind


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeRequest:
    """A requested change to a cluster's members.

    `member` is the member to act on. A new member gets `name` and runs on one of
    `hosts`; the panel chooses if they are empty. `size` is the target of a resize.
    `options` are the etcd options to change, None for etcd's default, and `container`
    the container settings. `version` is the target release, empty for the next one on
    the path; `image` is needed if the panel cannot derive it.

    `keeps` accepts manual changes to the member list instead of reverting them. If a
    member fails to start, all are rolled back, unless `pause_on_failure` leaves the
    decision to a user. `no_snapshot` skips the snapshot before an upgrade or a shrink.
    A space fix without `options` sets the recommended ones, unless `keep_options`.

    A move takes `member`, or all members on the host `source`, to `hosts`; with
    neither, it spreads the members over them. `wait_for_clients` pauses it before each
    endpoint closes. `bind_address` is the new one, as the user wrote it.

    `finish`, `undo` and `at_once` chose the kind of a TLS change. Its first stage may
    bring the user's own CA, which is never stored with the request. `by_rollout` means
    that a rollout asks for it, and no user.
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
    keep_options: bool = False
    source: str = ""
    wait_for_clients: bool = False
    bind_address: str = ""
    finish: bool = False
    undo: bool = False
    at_once: bool = False
    by_rollout: bool = False
    ca_certificate: str = field(default="", repr=False)
    ca_key: str = field(default="", repr=False)

    @property
    def ca_digest(self) -> str:
        """Return a hash that tells supplied CAs apart; "" without one."""
        if not (self.ca_certificate.strip() or self.ca_key.strip()):
            return ""
        text = "".join(self.ca_certificate.split())
        return hashlib.sha256(text.encode(errors="replace")).hexdigest()


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeContext:
    """A change request with the state that it is validated against."""

    spec: ClusterSpec
    change_request: ChangeRequest
    observed: ObservedMembers
    candidates: Mapping[str, HostCandidate]
    manual_changes: Mapping[str, Any]
    db_size: int
    has_authentication: bool = False
    needs_credentials: bool = False

    @property
    def member(self) -> MemberSpec:
        return self.spec.member(self.change_request.member)

    @property
    def safety_snapshot(self) -> Mapping[str, Any]:
        """Request a safety snapshot, unless declined or the cluster is a store."""
        is_wanted = not (self.change_request.no_snapshot or self.spec.is_store)
        return {"copies_first": SafetySnapshot.MUST.value} if is_wanted else {}
