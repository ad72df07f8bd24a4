"""Response serializers for moves, spreads and drains."""

from rest_framework.serializers import BooleanField, CharField, DictField, ListField

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.operations import OperationAnswer
from clusters.api.responses.plans import MemberChangeAnswer


class MemberMoveAnswer(Answer):
    """One member that moves."""

    member = CharField()
    from_host = CharField(source="source")
    successor = CharField(help_text="The new member that takes its place.")
    to_host = CharField(source="host")


class EndpointChangeAnswer(Answer):
    """The effect on clients."""

    lost = ListField(child=CharField(), help_text="Client URLs that stop working.")
    gained = ListField(child=CharField(), help_text="New client URLs.")
    after = ListField(child=CharField(), help_text="All client URLs afterwards.")


class MoveAnswer(MemberChangeAnswer):
    """The plan for moving members of one cluster."""

    moves = MemberMoveAnswer(many=True)
    endpoints = EndpointChangeAnswer()


class JudgedMoveAnswer(MoveAnswer):
    """The plan and its validation errors. Nothing was changed."""

    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The errors that the real request would return.",
    )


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

    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The errors that the real request would return.",
    )
