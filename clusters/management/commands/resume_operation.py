"""Resume a paused operation from the command line."""

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.operation_control import OperationControlCommand
from clusters.management.provisioning import ProvisioningCommand


class Command(OperationControlCommand, ProvisioningCommand):
    """Retries a member that failed to start."""

    help = gettext_noop("Resume a paused operation.")
    examples = ("shop --wait", "1f3a9c2e")
    performs = actions.resume_operation

    def started_message(self) -> str:
        return _("Resumed: %(kind)s of %(cluster)s.")
