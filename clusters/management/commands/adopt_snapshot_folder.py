"""Accept a replaced snapshot folder from the command line."""

from argparse import Namespace

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Must run on a machine that has the folder, so it has no web page."""

    help = gettext_noop("Use this home's snapshot folder from now on.")
    examples = ("",)
    performs = actions.adopt_snapshot_folder

    def run(self, args: Namespace) -> ExitCode:
        root = actions.adopt_snapshot_folder(self.actor)
        if args.json:
            self.print_json({"folder": str(root)})
        else:
            self.print_line(_("%s is now the panel's snapshot folder.") % root)
        return ExitCode.DONE
