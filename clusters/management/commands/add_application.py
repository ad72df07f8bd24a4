"""Add an application to a cluster from the command line."""

import textwrap
from argparse import Namespace
from dataclasses import asdict
from pathlib import Path
from typing import Any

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
from clusters.core.tls.snippets.quoting import shell_word
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.certificates import require_absent
from clusters.management.files import write_files
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.queries.applications import (
    AddedApplication,
    ApplicationView,
    application_view,
    issues_certificates,
)
from clusters.queries.clusters.client_bundle import BUNDLE_FILES, client_bundle
from clusters.queries.clusters.connection_examples import (
    parse_language,
    require_location,
)
from clusters.queries.clusters.detail import cluster_page
from clusters.queries.first_write import first_write_command
from clusters.queries.tls.client_certificates import IssuedCertificate, bundle_name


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
            default="",
            help=_("language of the example: etcdctl, curl, python, go, java or node"),
        )
        parser.add_argument(
            "--location",
            default="",
            help=_("where that client runs: %s") % ", ".join(ClientLocation),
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
        # Check all input first: afterwards, an error would lose the secrets.
        language = args.language and parse_language(args.language)
        location = require_location(cluster_page(args.name), args.location)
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
        paths = []
        if folder and added.certificate:
            paths = self._write(args.name, added.certificate, folder)
        view = application_view(args.name, added)
        if args.json:
            self.print_json(_as_json(view, paths))
        else:
            self._print_credentials(added, view, paths)
            self._print_example(args.name, view, language, location)
            if not language:
                self._print_first_write(args.name, added, location, folder)
        return ExitCode.DONE

    def _write(self, name: str, issued: IssuedCertificate, folder: Path) -> list[Path]:
        try:
            return write_files(folder, client_bundle(name, issued), is_private=True)
        except SpecError, KeyboardInterrupt:
            revoke_certificate(self.actor, name, issued.serial, is_unused=True)
            self.print_error(
                _(
                    "The user was added, but its certificate was not saved, and has "
                    "been revoked. Repeat the command with --accept application_exists."
                )
            )
            raise

    def _print_credentials(
        self, added: AddedApplication, view: ApplicationView, paths: list[Path]
    ) -> None:
        self.print_line(view.access)
        if added.enabled_authentication:
            self.print_line(_("Authentication is now on, so it can use no other keys."))
        if view.after_enabling:
            self.print_line(
                _("Authentication is off, so the prefix is not enforced yet.")
            )
            self.print_line(textwrap.fill(view.after_enabling, 80))
        if paths:
            self.print_line()
            self.print_line(_("Its files, in whose folder the example runs:"))
            self.print_line("\n".join(f"  {path}" for path in paths))
        if view.password:
            self.print_line()
            self.print_line(_("Its password, which is shown only this once:"))
            self.print_line(f"export ETCD_PASSWORD={view.password}")

    def _print_example(
        self, name: str, view: ApplicationView, language: str, location: str
    ) -> None:
        here = [each for each in view.examples if each.location == location]
        if not here:
            return
        example = next((each for each in here if each.key == language), here[0])
        again = ("--application", view.name, "--language", example.key)
        command = self.command_line(
            "show_cluster", name, *again, "--location", location
        )
        self.print_line()
        self.print_line(_("To print its current examples: %s") % command)
        if not language:  # the first write is the example
            return
        self.print_line()
        if language != example.key:
            self.print_line(
                _("The requested example does not work with this login. This one does:")
            )
        self.print_line(textwrap.fill(f"{example.title}: {example.help}", 80))
        self.print_line()
        self.print_data(example.text)

    def _print_first_write(
        self, name: str, added: AddedApplication, location: str, folder: Path | None
    ) -> None:
        if not (command := first_write_command(cluster_page(name), added, location)):
            return
        if folder:
            # With ./, cd takes no name for an option, and does not search CDPATH.
            path = str(folder) if folder.is_absolute() else f"./{folder}"
            command = f"(cd {shell_word(path)} && {command})"
        self.print_line()
        self.print_line(
            _("Next, run that export line, and write its first key:")
            if added.password
            else _("Next, write its first key:")
        )
        self.print_data(command)


def _as_json(view: ApplicationView, paths: list[Path]) -> dict[str, Any]:
    """Return the fields of the REST response, without a key that is in a file."""
    shown: dict[str, Any] = asdict(view) | {"files": [str(path) for path in paths]}
    shown["examples"] = [example.as_json() for example in view.examples]
    if paths:
        del shown["certificate"]["key"]
    return shown


def _request(args: Namespace, accept: tuple[str, ...]) -> ApplicationRequest:
    return ApplicationRequest(
        name=args.application,
        prefix=args.prefix,
        login=args.login,
        days=parse_duration(str(args.days), DAY) or 0,
        accept=accept,
    )
