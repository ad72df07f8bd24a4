"""Response serializers for the takeover of a cluster."""

from clusters.api.responses.base import Answer, dry_run_errors
from clusters.api.responses.derived import derived_from, described
from clusters.queries.members.takeover import TakeoverMember, TakeoverView


@derived_from(TakeoverMember)
class TakeoverMemberAnswer(Answer):
    """A member that was found on a host."""

    id = described("Empty if no quorum answered.")


@derived_from(TakeoverView)
class ClusterTakeoverAnswer(Answer):
    """A cluster as its members describe it."""

    panel = described("ID of the panel that created it.")
    keys_from = described("The destination that has its CA keys.")
    members = TakeoverMemberAnswer(many=True)


class JudgedTakeoverAnswer(ClusterTakeoverAnswer):
    """The result of a dry run."""

    errors = dry_run_errors()
