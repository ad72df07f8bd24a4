"""Add an application to a cluster from the command line."""

import textwrap
from argparse import Namespace
from dataclasses import asdict
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.applications import add_application
from clusters.actions.tls.client_certificates import revoke_certificate
from clusters.core.auth.applications import ApplicationRequest
from clusters.core.clients.locations import ClientLocation
from clusters.core.errors import SpecError
from clusters.core.quantities import DAY, parse_duration
from clusters.core.tls.client_certificates import DEFAULT_DAYS
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import require_absent
from clusters.management.files import write_files
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.queries.applications import (
    AddedApplication,
    ApplicationView,
    application_files,
    application_view,
    issues_certificates,
)
from clusters.queries.clusters.client_bundle import BUNDLE_FILES
from clusters.queries.tls.client_certificates import bundle_name

_LANGUAGES = ("etcdctl", "curl", "python", "go", "java", "node", "patroni")


class Command(PanelCommand):
    """Writes the files with mode 0600. Only `--json` without `--to` prints the key."""

    help = gettext_noop("Give an application a prefix, credentials and an example.")
    examples = (
        "shop orders --prefix /orders/",
        "shop patroni --prefix /service/ --login password",
    )
    performs = add_application

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument("application", help=_("name of its etcd user and role"))
        parser.add_argument(
            "--prefix", help=_("what its keys begin with (default /APPLICATION/)")
        )
        parser.add_argument(
            "--login",
            default="",
            metavar="KIND",
            help=_(
                "certificate (default with TLS), or password, which curl and Patroni "
                "need"
            ),
        )
        parser.add_argument(
            "--language",
            type=str.lower,
            choices=_LANGUAGES,
            help=_("language of the example (default etcdctl, or else curl)"),
        )
        parser.add_argument(
            "--location",
            type=str.lower,
            choices=[location.value for location in ClientLocation],
            help=_("where the example runs (default remote if possible, else machine)"),
        )
        parser.add_argument(
            "--to",
            default="",
            metavar="FOLDER",
            help=_(
                "folder for the certificate (default CLUSTER-APPLICATION; none with "
                "--json)"
            ),
        )
        parser.add_argument(
            "--days",
            default=str(DEFAULT_DAYS),
            metavar="N",
            help=_("lifetime of the certificate in days (default %(default)s)"),
        )
        parser.add_argument(
            "--force", action="store_true", help=_("replace existing files")
        )
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        folder = None
        if issues_certificates(args.name) and (args.to or not args.json):
            folder = Path(args.to or bundle_name(args.name, args.application.strip()))
            require_absent(folder, () if args.force else BUNDLE_FILES)
        added = with_accepted_warnings(
            self,
            args,
            lambda codes: add_application(self.actor, args.name, _request(args, codes)),
            _("Continue anyway? [y/N] "),
        )
        paths = self._write(args.name, added, folder) if folder else []
        view = application_view(args.name, added)
        if args.json:
            shown = asdict(view)
            if paths:
                del shown["certificate"]["key"]
            self.print_json(shown | {"files": [str(path) for path in paths]})
        else:
            self._print_credentials(view, paths)
            self._print_example(view, args)
        return ExitCode.DONE

    def _write(self, name: str, added: AddedApplication, folder: Path) -> list[Path]:
        try:
            return write_files(folder, application_files(name, added), is_private=True)
        except (SpecError, KeyboardInterrupt):
            if added.certificate:
                revoke_certificate(self.actor, name, added.certificate.serial)
            self.print_error(
                _(
                    "The user was added, but its certificate was not saved, and has "
                    "been revoked. Repeat the command with --accept application_exists."
                )
            )
            raise

    def _print_credentials(self, view: ApplicationView, paths: list[Path]) -> None:
        self.print_line(
            _("The etcd user %(user)s may read and write the keys under %(prefix)s.")
            % {"user": view.name, "prefix": view.prefix}
        )
        if view.after_enabling:
            self.print_line(textwrap.fill(view.after_enabling, 80))
        if paths:
            self.print_line()
            self.print_line(_("Its files, in whose folder the example runs:"))
            self.print_line("\n".join(f"  {path}" for path in paths))
        if view.password:
            self.print_line()
            self.print_line(_("Its password, which is shown only this once:"))
            self.print_line(f"export ETCD_PASSWORD={view.password}")

    def _print_example(self, view: ApplicationView, args: Namespace) -> None:
        """Print the requested example, or else say why not and print the closest."""
        ranked = sorted(
            view.examples,
            key=lambda each: (
                each.location != (args.location or ClientLocation.REMOTE),
                each.language != args.language,
            ),
        )
        if not ranked:
            return
        example = ranked[0]
        self.print_line()
        if {args.location, args.language} - {None, example.location, example.language}:
            self.print_line(
                _("The requested example would not work here. This one does instead:")
            )
        self.print_line(textwrap.fill(f"{example.title}: {example.help}", 80))
        self.print_line()
        self.print_line(example.text)


def _request(args: Namespace, accept: tuple[str, ...]) -> ApplicationRequest:
    return ApplicationRequest(
        name=args.application,
        prefix=args.prefix,
        login=args.login,
        days=parse_duration(str(args.days), DAY) or 0,
        accept=accept,
    )
