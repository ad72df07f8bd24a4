"""The turns of an operation that changes one member after the other.

Between two turns every member is there, so the operation can stand still.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from itertools import groupby

from clusters.core.plan import Step


@dataclass(frozen=True, kw_only=True, slots=True)
class Turn:
    """All that is done to one member before the next one; `number` counts its turns.

    `first` and `last` are the places of its steps in the plan.
    """

    member: str
    first: int
    last: int
    number: int = 1


@dataclass(frozen=True, kw_only=True, slots=True)
class RolloutProgress:
    """How far a plan is whose steps go one after the other."""

    turns: tuple[Turn, ...] = field(default=())
    begun: int = 0
    done: int = 0

    @property
    def next(self) -> Turn | None:
        """The first turn that has not begun; before it, the operation can stop."""
        return next((turn for turn in self.turns if turn.first >= self.begun), None)

    @property
    def is_between_turns(self) -> bool:
        """Whether a turn would begin now, so that every member is there."""
        following = self.next
        return following is not None and following.first == self.done == self.begun

    @property
    def active_turn(self) -> Turn | None:
        """The turn that has begun and is not done: its member may be down."""
        begun = (turn for turn in self.turns if turn.first < self.begun)
        return next((turn for turn in begun if turn.last >= self.done), None)

    @property
    def latest(self) -> Turn | None:
        """The turn that has begun last, whether it is done or not."""
        begun = [turn for turn in self.turns if turn.first < self.begun]
        return begun[-1] if begun else None

    @property
    def members(self) -> frozenset[str]:
        return frozenset(turn.member for turn in self.turns)

    @property
    def changed(self) -> frozenset[str]:
        """The members for which nothing is left to do."""
        left = {turn.member for turn in self.turns if turn.last >= self.done}
        return self.members - left


def split_into_turns(
    plan: Sequence[Step], members: Collection[str]
) -> tuple[Turn, ...]:
    """The turns of `members`; other steps, such as a download, are nobody's turn."""
    found: list[Turn] = []
    numbered = enumerate(plan)
    for (target, host), group in groupby(numbered, lambda x: (x[1].target, x[1].host)):
        indexes = [index for index, _step in group]
        if host and target in members:
            number = 1 + sum(turn.member == target for turn in found)
            turn = Turn(
                member=target, first=indexes[0], last=indexes[-1], number=number
            )
            found.append(turn)
    return tuple(found)
