"""Roll back one member in a paused operation from the command line."""

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.existing import OperationCommand


class Command(OperationCommand):
    """Reverts the member that was changed last; the operation stays paused."""

    help = gettext_noop("Roll back the latest member in a paused operation.")
    examples = ("shop --wait",)
    expected_states = ()
    expects_pause = True
    action = staticmethod(actions.take_member_back)

    def started_message(self) -> str:
        return _("Rolling back a member: %(kind)s of %(cluster)s.")
