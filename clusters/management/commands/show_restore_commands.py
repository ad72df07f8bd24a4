"""Print the commands that restore an external cluster in place."""

import textwrap
from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.snapshots import add_snapshot_argument, snapshot_table
from clusters.queries.backups.restore_commands import RestoreStepView, restore_commands
from clusters.queries.lookup import find_snapshot_to_restore

_WIDTH = 78


class Command(PanelCommand):
    """Runs none of them."""

    help = gettext_noop("Show how to restore an external cluster in place.")
    examples = ("prod --installer kubeadm", "1f3a9c2e --data-dir /srv/etcd")
    access = AccessLevel.VIEW
    token_scope = TokenScope.SNAPSHOT

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)
        parser.add_argument(
            "--installer",
            default="",
            metavar="NAME",
            help=_("kubeadm, kubespray, autobase, debian, k3s, rke2 or other"),
        )
        parser.add_argument(
            "--data-dir",
            default="",
            metavar="PATH",
            help=_(
                "etcd's data directory, in which {name} stands for the member's name "
                "(default: the installer's)"
            ),
        )

    def run(self, args: Namespace) -> ExitCode:
        snapshot_id = find_snapshot_to_restore(args.snapshot, scope=self.actor.scope)
        found = restore_commands(
            snapshot_id,
            installer=args.installer,
            data_dir=args.data_dir,
        )
        if args.json:
            self.print_json(asdict(found))
            return ExitCode.DONE
        self.print_table(snapshot_table([queries.snapshot_row(snapshot_id)]))
        self.print_line()
        for note in found.notes:
            self._print_text(note)
        for number, step in enumerate(found.steps, 1):
            self._print_step(number, step)
        return ExitCode.DONE

    def _print_step(self, number: int, step: RestoreStepView) -> None:
        self.print_line()
        self.print_line(
            step.title if step.name == "undo" else f"{number}. {step.title}"
        )
        self._print_text(step.description)
        for script in step.distinct_scripts:
            self.print_line()
            if script.member:
                self.print_line(_("On %(members)s:") % {"members": script.member})
            self.print_line(script.text)

    def _print_text(self, text: str) -> None:
        self.print_line(textwrap.fill(text, _WIDTH, break_on_hyphens=False))
