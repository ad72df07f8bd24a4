"""Create or register a discovery store from the command line."""

from argparse import Namespace
from dataclasses import asdict, replace
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.discovery_config import StoreAccess
from clusters.core.provisioning.fields import (
    ACCESS_FIELDS,
    EXTERNAL_STORE_FIELDS,
    MANAGED_STORE_FIELDS,
    STORE_FIELDS,
)
from clusters.core.request import StoreRequest
from clusters.management.arguments import add_argument, parse_fields
from clusters.management.base import ExitCode
from clusters.management.files import is_typed, read_text_file
from clusters.management.host_checks import await_host_checks
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import read_password, with_accepted_warnings
from clusters.management.stores import store_table
from clusters.queries import OperationProgress
from clusters.queries.texts import translate

_FILE_FIELDS = ("password", "ca", "cert", "key")


class Command(OperationStartCommand):
    """Creates a managed store, or registers an external one with --member-url."""

    help = gettext_noop("Create a discovery store, or add an existing one.")
    examples = (
        "etcd-discovery --wait",
        "s2 --member-url http://s2.example.org:2379",
    )
    performs = actions.add_external_store

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=translate(STORE_FIELDS["name"].help))
        add_argument(parser, STORE_FIELDS["protocol"])
        _add_managed(parser)
        _add_external(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        request = _request(args)
        if not request.is_external:
            if not request.host:
                await_host_checks()
            operation = with_accepted_warnings(
                self,
                args,
                lambda codes: actions.create_managed_store(
                    self.actor, replace(request, accept=codes)
                ),
            )
            return self.report_operation(args, operation)
        store = actions.add_external_store(self.actor, request)
        if args.json:
            self.print_json(asdict(queries.store_page(store.name)))
        else:
            self.print_line(_("Added %s; a worker checks it.") % store.name)
        return ExitCode.DONE

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(f"{progress.cluster}: {progress.explanation}")
        for line in store_table([queries.store_page(progress.cluster)]):
            self.print_line(line)

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        if not progress.cluster_exists:
            return {}
        return {"store": asdict(queries.store_page(progress.cluster))}


def _add_managed(parser: CommandParser) -> None:
    group = parser.add_argument_group(_("a store that the panel runs"))
    for row in MANAGED_STORE_FIELDS.values():
        add_argument(group, row)


def _add_external(parser: CommandParser) -> None:
    group = parser.add_argument_group(_("an existing store"))
    for row in (*EXTERNAL_STORE_FIELDS.values(), ACCESS_FIELDS["user"]):
        add_argument(group, row)
    for flag, metavar, help_text in (
        ("--password-file", "FILE", _("file with the password; - for standard input")),
        ("--ca-file", "FILE", _("CA certificate (PEM)")),
        ("--cert-file", "FILE", _("client certificate (PEM)")),
        ("--key-file", "FILE", _("client key (PEM)")),
    ):
        group.add_argument(flag, default="", metavar=metavar, help=help_text)
    add_argument(group, ACCESS_FIELDS["skip_verify"])


def _request(args: Namespace) -> StoreRequest:
    return StoreRequest(**parse_fields(args, STORE_FIELDS), access=_access(args))


def _access(args: Namespace) -> StoreAccess:
    """Read the credentials from files, because `ps` shows arguments."""
    texts = {}
    for name in _FILE_FIELDS:
        path = getattr(args, f"{name}_file")
        if name == "password" and is_typed(path):
            texts[name] = read_password(args.user)
        else:
            texts[name] = read_text_file(path, field=f"{name}-file") if path else ""
    texts["password"] = texts["password"].removesuffix("\n").removesuffix("\r")
    return StoreAccess(user=args.user, skip_verify=args.skip_verify, **texts)
