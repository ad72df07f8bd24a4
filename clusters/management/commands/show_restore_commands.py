"""Print the commands that restore an external cluster in place."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.manual_steps import add_target_arguments
from clusters.management.snapshots import add_snapshot_argument, snapshot_table
from clusters.queries.backups.restore_commands import restore_commands
from clusters.queries.backups.step_text import step_lines
from clusters.queries.lookup import find_snapshot_to_restore


class Command(PanelCommand):
    """Runs none of them."""

    help = gettext_noop("Show how to restore an external cluster in place.")
    examples = ("prod --installer kubeadm", "1f3a9c2e --data-dir /srv/etcd")
    access = AccessLevel.VIEW
    token_scope = TokenScope.SNAPSHOT

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)
        member = _("a member to restore onto (repeatable; default: all)")
        add_target_arguments(parser, member)

    def run(self, args: Namespace) -> ExitCode:
        snapshot_id = find_snapshot_to_restore(args.snapshot, scope=self.actor.scope)
        found = restore_commands(
            snapshot_id,
            installer=args.installer,
            data_dir=args.data_dir,
            members=args.member,
        )
        if args.json:
            self.print_json(asdict(found))
            return ExitCode.DONE
        self.print_table(snapshot_table([queries.snapshot_row(snapshot_id)]))
        self.print_line()
        for line in step_lines(found.notes, found.steps):
            self.print_line(line)
        return ExitCode.DONE
