"""Accept a replaced snapshot folder from the command line."""

from argparse import Namespace

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions import Asker
from clusters.management.asking import Exit, PanelCommand
from clusters.models.operation import Via


class Command(PanelCommand):
    """It runs on a machine that has the folder, so there is no page for it."""

    help = gettext_noop("Use this home's snapshot folder from now on.")
    examples = ("",)

    def run(self, given: Namespace) -> Exit:
        root = actions.adopt_snapshot_folder(Asker(user=None, via=Via.COMMAND))
        if given.json:
            self.print_json({"folder": str(root)})
        else:
            self.print_line(_("%s is now the panel's snapshot folder.") % root)
        return Exit.DONE
