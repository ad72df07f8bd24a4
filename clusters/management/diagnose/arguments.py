"""The flags that `diagnose` and `repair` share, and their errors."""

from argparse import SUPPRESS, ArgumentTypeError, Namespace
from dataclasses import replace
from pathlib import Path
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.core.diagnose.redaction import hide_input
from clusters.core.errors import ConflictError, PanelError, SpecError, field_error
from clusters.core.external import etcdctl_flags as flags
from clusters.core.external.request import ConnectRequest
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.validation import build_settings
from clusters.core.text import Text, say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.diagnose.document import DocumentBuilder
from clusters.management.durations import seconds
from clusters.management.external.connection_arguments import (
    add_etcdctl_arguments,
    read_connection,
)
from clusters.management.external.etcdctl_line import accept_etcdctl_line, print_ignored

_TIMEOUT_VARIABLE, _MAX_TIMEOUT = "ETCDCTL_COMMAND_TIMEOUT", 3600
_FLAG_OF_FIELD = {field: spellings[0] for field, spellings in flags.FLAGS.items()} | {
    "metrics_urls": "--metrics-url",
    "server_name": "--server-name",
    "data_dir": "--data-dir",
    "apply-wal": "--apply-wal",
    "shell": "--shell",
    **{
        name: f"--{name}"
        for name in ("installer", "member", "keep", "ssh", "snapshot", "give-up")
    },
}


class StandaloneCommand(PanelCommand):
    """Dials the cluster itself. It declares no access, so a panel refuses it."""

    def create_parser(
        self, prog_name: str, subcommand: str, **kwargs: Any
    ) -> CommandParser:
        parser = super().create_parser(prog_name, subcommand, **kwargs)
        accept_etcdctl_line(parser, lambda path: self.terminal.inspect(path).exists)
        return parser

    def add_arguments(self, parser: CommandParser) -> None:
        add_etcdctl_arguments(parser)
        parser.set_defaults(via=None)
        parser.add_argument("--url", action="store_true", help=SUPPRESS)
        parser.add_argument(
            "--cluster",
            action="store_true",
            help=_("also dial the endpoints that the members advertise"),
        )
        parser.add_argument(
            "--redact",
            action="store_true",
            help=_("hide key names and addresses, for a bug report"),
        )
        parser.add_argument(
            "--command-timeout",
            type=_timeout,
            default=self.terminal.etcdctl_variables().get(_TIMEOUT_VARIABLE) or "2s",
            metavar="DURATION",
            help=_("how long a member has to answer (default 2s)"),
        )

    def begin(self, args: Namespace) -> None:
        """Apply etcdctl's flags; raise SpecError if a panel's URL was given."""
        print_ignored(self, args)
        args.json |= args.write_out == "json"
        if args.url:
            text = say("This command uses no panel. Give etcd's URLs with --endpoints.")
            raise field_error("url", "local_only", text)

    def read_settings(
        self, args: Namespace
    ) -> tuple[ConnectionSettings, tuple[str, ...]]:
        """Return the connection, and the metrics URLs as they were given."""
        given = read_connection(args, self.terminal.etcdctl_variables())
        given.setdefault("endpoints", (flags.DEFAULT_ENDPOINT,))
        metrics_urls = given.pop("metrics_urls", ())
        return build_settings(ConnectRequest(**given)), metrics_urls

    def fail(
        self, args: Namespace, error: PanelError, builder: DocumentBuilder
    ) -> ExitCode:
        def show(text: Text) -> Text:
            return Text(builder.text(text))

        if isinstance(error, SpecError):
            problems = (hide_input(error) if args.redact else error).problems
            names = {} if args.json else _FLAG_OF_FIELD
            shown = SpecError(
                replace(p, field=names.get(p.field, p.field), text=show(p.text))
                for p in problems
            )
            return self.report_error(args, shown)
        text, advice = show(error.text), show(error.advice)
        self.report_error(args, PanelError(text, code=error.code, advice=advice))
        return (
            ExitCode.CONFLICT if isinstance(error, ConflictError) else ExitCode.FAILED
        )


def find_tls_files(args: Namespace, variables: dict[str, str]) -> dict[str, str]:
    typed = {name: value for name, value in vars(args).items() if value is not None}
    given = flags.read_variables(variables) | typed
    names = filter(given.get, flags.FILE_SETTINGS)
    return {name: str(Path(given[name]).absolute()) for name in names}


def _timeout(text: str) -> float:
    if not 0 < (value := seconds(text)) <= _MAX_TIMEOUT:
        raise ArgumentTypeError(_("Give a duration above 0 and up to 1h."))
    return value
