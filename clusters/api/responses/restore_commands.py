"""Response serializers for the restore and repair commands."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.core.repair.manual_steps import Script
from clusters.queries.backups.restore_commands import (
    RestoreCommandsView,
    RestoreStepView,
)
from clusters.queries.external.repair_commands import RepairCommandsView


@derived_from(Script)
class RestoreScriptAnswer(Answer):
    """Commands for a POSIX shell."""

    member = described("Where to run them. Empty: on a machine with etcdpanel.")


@derived_from(RestoreStepView)
class RestoreStepAnswer(Answer):
    """One step, to be finished on all members before the next."""

    name = described(
        "download, prepare, stop, switch, start, verify, reset, accept or undo. Run "
        "undo only to go back. With `member`, further steps add the other members."
    )
    section = described("The case in which the step applies. Empty: always.")
    scripts = RestoreScriptAnswer(
        many=True, help_text="Empty if the panel does not know the commands."
    )


@derived_from(RestoreCommandsView)
class RestoreCommandsAnswer(Answer):
    """The steps that restore an external cluster in place."""

    cluster_id = described("The cluster ID after the restore, if known.")
    steps = RestoreStepAnswer(many=True)


@derived_from(RestoreStepView)
class RepairStepAnswer(RestoreStepAnswer):
    """One step. Its description says whether it applies."""

    name = described("Unique among the steps.")


@derived_from(RepairCommandsView)
class RepairCommandsAnswer(Answer):
    """The steps that repair an external cluster."""

    incident = described(
        "member_down, member_damaged, not_joined, no_quorum, no_answer, "
        "two_clusters, data_reset, data_differs or data_chosen. Empty if there are no "
        "steps."
    )
    summary = described("Who is down, and the likeliest cure.")
    command = described(
        "The `etcdpanel repair` that does the same; empty if it cannot."
    )
    member = described("The affected member; otherwise empty.")
    steps = RepairStepAnswer(many=True)
