"""Cancel an operation from the command line."""

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.operation_control import OperationControlCommand
from clusters.models.operation import OperationState
from clusters.queries import OperationProgress


class Command(OperationControlCommand):
    """Ends an operation at its next step; a create is rolled back."""

    help = gettext_noop("Cancel an operation; a create is rolled back.")
    examples = ("shop --wait", "1f3a9c2e")
    expected_states = (OperationState.CANCELLED.value,)
    performs = actions.cancel_operation

    def started_message(self) -> str:
        return _("Cancelling: %(kind)s of %(cluster)s.")

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(self.outcome(progress))
