"""List hosts on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.hosts import describe_orphans
from clusters.management.list_tables import host_table


class Command(PanelCommand):
    """Prints one line per host, then why any is unusable, and which have orphans."""

    help = gettext_noop("List the hosts where members can run.")
    examples = ("",)
    access = AccessLevel.VIEW

    def run(self, args: Namespace) -> ExitCode:
        hosts = queries.host_list()
        if args.json:
            self.print_json([asdict(host) for host in hosts])
            return ExitCode.DONE
        if not hosts:
            self.print_line(
                _("There are no hosts yet. Add one with: %s")
                % self.command_line("add_host")
            )
            return ExitCode.DONE
        self.print_table(host_table(hosts))
        for host in hosts:
            if host.reason:
                self.print_line(f"{host.name}: {host.reason} {host.cure}".rstrip())
        for line in describe_orphans(self, hosts):
            self.print_line(line)
        return ExitCode.DONE
