"""Write the files for Prometheus and Grafana from the command line."""

from argparse import Namespace
from importlib import resources
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import require_absent
from clusters.management.files import write_files


class Command(PanelCommand):
    """Copies the files that come with the package; it needs no database."""

    help = gettext_noop(
        "Write a Prometheus configuration, alert rules and a Grafana dashboard."
    )
    examples = ("", "--to /etc/prometheus/etcdpanel")
    access = AccessLevel.VIEW
    token_scope = TokenScope.UNRESTRICTED

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--to",
            default="prometheus",
            metavar="FOLDER",
            help=_("folder for the files (default %(default)s)"),
        )
        parser.add_argument(
            "--force", action="store_true", help=_("replace existing files")
        )

    def run(self, args: Namespace) -> ExitCode:
        shipped = (resources.files("clusters") / "prometheus").iterdir()
        files = dict(sorted((one.name, one.read_text("utf-8")) for one in shipped))
        require_absent(Path(args.to), () if args.force else tuple(files))
        paths = [str(path) for path in write_files(Path(args.to), files)]
        if args.json:
            self.print_json({"files": paths})
        else:
            self.print_line("\n".join(paths))
        return ExitCode.DONE
