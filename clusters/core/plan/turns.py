"""Turns of a rolling operation, which changes one member at a time.

No member is down between two turns, so the operation can pause there.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from itertools import groupby

from clusters.core.plan import Step, StepKind


@dataclass(frozen=True, kw_only=True, slots=True)
class Turn:
    """The consecutive steps for one member; `number` counts that member's turns.

    `first` and `last` are the indexes of its steps in the plan.
    """

    member: str
    first: int
    last: int
    number: int = 1


@dataclass(frozen=True, kw_only=True, slots=True)
class RolloutProgress:
    """The progress of a sequential plan; `begun` and `done` count steps."""

    turns: tuple[Turn, ...] = field(default=())
    begun: int = 0
    done: int = 0

    @property
    def next(self) -> Turn | None:
        """Return the first turn that has not begun; a pause is possible before it."""
        return next((turn for turn in self.turns if turn.first >= self.begun), None)

    @property
    def is_between_turns(self) -> bool:
        """Return whether the next step begins a turn, so that no member is down."""
        following = self.next
        return following is not None and following.first == self.done == self.begun

    @property
    def active_turn(self) -> Turn | None:
        """Return the turn in progress, whose member may be down."""
        begun = (turn for turn in self.turns if turn.first < self.begun)
        return next((turn for turn in begun if turn.last >= self.done), None)

    @property
    def latest(self) -> Turn | None:
        """Return the turn that began last, whether or not it is done."""
        begun = [turn for turn in self.turns if turn.first < self.begun]
        return begun[-1] if begun else None

    @property
    def members(self) -> frozenset[str]:
        return frozenset(turn.member for turn in self.turns)

    @property
    def changed(self) -> frozenset[str]:
        """Return the members whose turns are all done."""
        left = {turn.member for turn in self.turns if turn.last >= self.done}
        return self.members - left


def split_into_turns(
    plan: Sequence[Step], members: Collection[str]
) -> tuple[Turn, ...]:
    """Return the turns of `members`; steps such as downloads belong to no turn."""
    found: list[Turn] = []
    numbered = enumerate(plan)
    for (target, host), group in groupby(numbered, lambda x: _subject(x[1])):
        indexes = [index for index, _step in group]
        if host and target in members:
            number = 1 + sum(turn.member == target for turn in found)
            turn = Turn(
                member=target, first=indexes[0], last=indexes[-1], number=number
            )
            found.append(turn)
    return tuple(found)


def _subject(step: Step) -> tuple[str, str]:
    """Return a step's target and host; an external member stands in for its host."""
    is_on_member = step.kind == StepKind.DEFRAGMENT
    return step.target, step.host or (step.target if is_on_member else "")
