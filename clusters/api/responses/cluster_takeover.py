"""Response serializers for the takeover of a cluster."""

from rest_framework.serializers import BooleanField, CharField, DictField, ListField

from clusters.api.responses.base import Answer, FoundAnswer


class TakeoverMemberAnswer(Answer):
    """A member that was found on a host."""

    name = CharField()
    host = CharField()
    id = CharField(help_text="Empty if no quorum answered.")
    endpoint = CharField()
    is_running = BooleanField()


class ClusterTakeoverAnswer(Answer):
    """A cluster as its members describe it."""

    name = CharField()
    panel = CharField(help_text="ID of the panel that created it.")
    version = CharField()
    cluster_id = CharField()
    tls = BooleanField()
    keys_from = CharField(help_text="The destination that has its CA keys.")
    members = TakeoverMemberAnswer(many=True)
    notes = ListField(child=CharField())


class JudgedTakeoverAnswer(ClusterTakeoverAnswer):
    """The result of a dry run."""

    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The errors that the real request would return.",
    )
