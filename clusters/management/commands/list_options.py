"""List a cluster's etcd options on the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.core.migration.options import format_options
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.migration.differences import load_source_settings


class Command(PanelCommand):
    """Prints KEY=VALUE lines, and notes on standard error."""

    help = gettext_noop("List the etcd options that are set for a cluster.")
    examples = ("shop", "shop --json")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        cluster = find_cluster(args.name)
        if cluster.is_managed:
            options = cluster.options
            note = "" if options else _("No options are set; the defaults apply.")
        else:
            options = load_source_settings(cluster).options
            note = _(
                "This external cluster may have more options: etcd does not report "
                "those from environment variables or a configuration file."
            )
            note += "\n" + _(
                "Flags on its command line appear only after the periodic check-up or "
                "a migration rehearsal has read them."
            )
        if args.json:
            self.print_json(options)
            return ExitCode.DONE
        for line in format_options(options):
            self.print_line("".join(filter(str.isprintable, line)))
        if note:
            self.print_error(note)
        return ExitCode.DONE
