"""Roll back one member in a paused operation from the command line."""

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.operation_control import OperationControlCommand


class Command(OperationControlCommand):
    """Reverts the member that was changed last; the operation stays paused."""

    help = gettext_noop("Roll back the latest member in a paused operation.")
    examples = ("shop --wait",)
    expected_states = ()
    expects_pause = True
    performs = actions.roll_back_member

    def started_message(self) -> str:
        return _("Rolling back a member: %(kind)s of %(cluster)s.")
