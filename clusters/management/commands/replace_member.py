"""Replace a member from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions import Asker
from clusters.management.asking import Exit
from clusters.management.building import BuildingCommand
from clusters.management.changing import show_change
from clusters.management.consent import with_consent
from clusters.models.operation import Via


class Command(BuildingCommand):
    """A new member copies the data from the others."""

    help = gettext_noop("Replace a member whose data is lost by a new one.")
    examples = ("shop etcd2 --wait", "shop etcd2 --dry-run")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument("member", help=_("name or ID of the member"))
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("accept a warning by its code (repeatable)"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("print the plan and change nothing"),
        )
        super().add_arguments(parser)

    def ask(self, given: Namespace) -> Exit:
        found = queries.replacement(given.name, given.member)
        if given.dry_run:
            return show_change(self, given, found)
        asker = Asker(user=None, via=Via.COMMAND)
        operation = with_consent(
            self,
            given,
            lambda codes: actions.replace_member(
                asker,
                given.name,
                given.member,
                accept=codes,
                generation=found.generation,
            ),
            _("Replace it anyway? [y/N] "),
        )
        return self.answer(given, operation)
