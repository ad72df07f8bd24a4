"""Response serializers for moves, spreads and drains."""

from rest_framework.serializers import BooleanField, CharField, ListField

from clusters.api.responses.base import Answer, dry_run_errors
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.operations import OperationAnswer
from clusters.api.responses.plans import MemberChangeAnswer
from clusters.queries.members.moves import MemberMove


@derived_from(MemberMove)
class MemberMoveAnswer(Answer):
    """One member that moves."""

    from_host = CharField(source="source")
    successor = described("The new member that takes its place.")
    to_host = CharField(source="host")


class MoveAnswer(MemberChangeAnswer):
    """The plan for moving members of one cluster."""

    moves = MemberMoveAnswer(many=True)


class JudgedMoveAnswer(MoveAnswer):
    """The plan and its validation errors. Nothing was changed."""

    errors = dry_run_errors()


class DrainPlanAnswer(Answer):
    """The plan for draining a host."""

    host = CharField()
    drained = BooleanField(source="is_drained", help_text="It gets no new members.")
    clusters = MoveAnswer(
        many=True,
        source="changes",
        help_text="The plan for each cluster that is not already moving.",
    )
    notes = ListField(child=CharField())


class DrainAnswer(DrainPlanAnswer):
    """The plan and the operations of a drain."""

    operations = OperationAnswer(many=True, help_text="One for each cluster.")


class JudgedDrainAnswer(DrainAnswer):
    """A drain that started no operation: a dry run, or the host has no members."""

    errors = dry_run_errors()
