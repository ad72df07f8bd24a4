"""Pause an operation from the command line."""

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.operation_control import OperationControlCommand


class Command(OperationControlCommand):
    """Pauses between two members, while all members are running."""

    help = gettext_noop("Pause an operation before the next member.")
    examples = ("shop --wait", "1f3a9c2e")
    expected_states = ()
    expects_pause = True
    performs = actions.pause_operation

    def started_message(self) -> str:
        return _("Pausing: %(kind)s of %(cluster)s. It stops before the next member.")
