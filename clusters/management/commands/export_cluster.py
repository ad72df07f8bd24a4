"""Export a cluster from the command line."""

from argparse import Namespace
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.provisioning.dependents import export_for_clients
from clusters.actions.submission import AccessLevel
from clusters.actions.tls.key_export import export_ca_keys, export_keys
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand, choices_help
from clusters.management.files import write_files
from clusters.queries.exports import DEFINITION, FORMATS


class Command(PanelCommand):
    """Prints the files, or writes them into a folder."""

    help = gettext_noop("Export a cluster so that it runs without the panel.")
    examples = ("shop > compose.yml", "shop --format systemd --to units")
    is_managed_only = True
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--format",
            default=FORMATS[0],
            metavar="FORM",
            help=choices_help((*FORMATS, DEFINITION)),
        )
        parser.add_argument(
            "--to",
            default="",
            metavar="FOLDER",
            help=_("write the files into this folder"),
        )
        parser.add_argument(
            "--keys",
            action="store_true",
            help=_(
                "export the scripts that install the members' TLS files for this "
                "format instead; they contain private keys"
            ),
        )
        parser.add_argument(
            "--ca-keys",
            action="store_true",
            help=_("export the CAs with their private keys instead; admins only"),
        )

    def required_access(self, args: Namespace) -> AccessLevel | None:
        if args.ca_keys:
            return AccessLevel.EXPORT_CA_KEYS
        return AccessLevel.CHANGE if args.keys else self.access

    def run(self, args: Namespace) -> ExitCode:
        is_private = args.keys or args.ca_keys
        if args.ca_keys:
            exported = export_ca_keys(self.actor, args.name)
        elif args.keys:
            exported = export_keys(self.actor, args.name, args.format)
        else:
            exported = export_for_clients(self.actor, args.name, args.format)
        paths = (
            write_files(Path(args.to), dict(exported.files), is_private=is_private)
            if args.to
            else []
        )
        if args.json:
            self.print_json({"format": exported.format, "files": dict(exported.files)})
        elif paths:
            for path in paths:
                self.print_line(str(path))
        else:
            self.stdout.write(exported.text, ending="")
        return ExitCode.DONE
