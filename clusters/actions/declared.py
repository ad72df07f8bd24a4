"""Preview and submit a declared cluster action, for every interface."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from clusters.actions.asking import Asker, Right, authorise
from clusters.actions.members import change_members, replace_member
from clusters.core.container_settings import ContainerChanges
from clusters.core.members.declaration import ClusterAction
from clusters.core.option_changes import Changes
from clusters.models import Operation
from clusters.models.operation import Kind
from clusters.queries.changes import MemberChange, member_change
from clusters.queries.replacing import Replacement, replacement
from clusters.queries.wishes import Wish

ActionPlan = MemberChange | Replacement


@dataclass(frozen=True, kw_only=True, slots=True)
class ActionCall:
    """An action with its target, and the values of its arguments by JSON key."""

    action: ClusterAction
    cluster: str
    member: str = ""
    values: Mapping[str, Any] = field(default_factory=dict)
    options: Changes = field(default_factory=dict)
    container: ContainerChanges = field(default_factory=dict)

    def change_request(self) -> Wish:
        attributes = {
            each.attribute or each.name: each.convert(self.values[each.name])
            for each in self.action.arguments
        }
        return Wish(
            kind=Kind(self.action.kind),
            member=self.member,
            options=self.options,
            container=self.container,
            **attributes,
        )

    def preview(self) -> ActionPlan:
        """Return the plan with its validation errors and warnings; change nothing."""
        if self.action.kind == Kind.REPLACE:
            return replacement(self.cluster, self.member)
        return member_change(self.cluster, self.change_request())

    def authorize(self, actor: Asker) -> None:
        authorise(actor, Right(self.action.permission))

    def submit(self, actor: Asker, *, confirm: str = "", **checks: Any) -> Operation:
        """Start the operation. `checks` are `accept`, `generation` and `previewed`."""
        self.authorize(actor)
        if self.action.kind == Kind.REPLACE:
            return replace_member(actor, self.cluster, self.member, **checks)
        request = self.change_request()
        return change_members(actor, self.cluster, request, confirm=confirm, **checks)
