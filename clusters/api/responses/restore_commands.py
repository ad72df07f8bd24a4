"""Response serializers for the restore commands."""

from rest_framework.serializers import CharField, ListField

from clusters.api.responses.base import Answer


class RestoreScriptAnswer(Answer):
    """Commands for a POSIX shell."""

    member = CharField(help_text="Where to run them. Empty: on the panel's machine.")
    text = CharField()


class RestoreStepAnswer(Answer):
    """One step, to be finished on all members before the next."""

    name = CharField(
        help_text="download, prepare, stop, switch, start, verify, reset, accept or "
        "undo. Run undo only to go back."
    )
    title = CharField()
    description = CharField()
    scripts = RestoreScriptAnswer(
        many=True, help_text="Empty if the panel does not know the commands."
    )


class RestoreCommandsAnswer(Answer):
    """The steps that restore an external cluster in place."""

    snapshot = CharField()
    cluster = CharField()
    installer = CharField()
    data_dir = CharField()
    cluster_id = CharField(help_text="The cluster ID after the restore, if known.")
    notes = ListField(child=CharField())
    steps = RestoreStepAnswer(many=True)
