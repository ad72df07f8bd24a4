"""Response serializers for the restore commands."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.core.external.restore_commands import Script
from clusters.queries.backups.restore_commands import (
    RestoreCommandsView,
    RestoreStepView,
)


@derived_from(Script)
class RestoreScriptAnswer(Answer):
    """Commands for a POSIX shell."""

    member = described("Where to run them. Empty: on the panel's machine.")


@derived_from(RestoreStepView)
class RestoreStepAnswer(Answer):
    """One step, to be finished on all members before the next."""

    name = described(
        "download, prepare, stop, switch, start, verify, reset, accept or undo. Run "
        "undo only to go back."
    )
    scripts = RestoreScriptAnswer(
        many=True, help_text="Empty if the panel does not know the commands."
    )


@derived_from(RestoreCommandsView)
class RestoreCommandsAnswer(Answer):
    """The steps that restore an external cluster in place."""

    cluster_id = described("The cluster ID after the restore, if known.")
    steps = RestoreStepAnswer(many=True)
