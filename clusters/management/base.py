"""Base class for management commands: language, help, errors and exit codes."""

import json
import sys
from argparse import SUPPRESS, Namespace
from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from functools import partial
from typing import Any

from django.core.management.base import (
    BaseCommand,
    CommandParser,
)
from django.core.serializers.json import DjangoJSONEncoder
from django.db import OperationalError, ProgrammingError
from django.utils import translation
from django.utils.translation import gettext as _

from clusters.actions import Actor
from clusters.actions.audit import record_refusal, subjects
from clusters.actions.audit.entries import ClusterArgument
from clusters.actions.policy import EntryPoint
from clusters.actions.submission import AccessLevel, authorize
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.command_lookup import get_module, get_old_name, to_current_words
from clusters.core.command_names import TOP_LEVEL, VERBS
from clusters.core.errors import (
    ConflictError,
    NotFoundError,
    PanelError,
    Problem,
    SpecError,
)
from clusters.core.text import say
from clusters.management.parser import (
    LOCAL_OPTIONS,
    DjangoVersion,
    ExampleHelpFormatter,
    RefusedOption,
    prepare_arguments,
    redact_usage_errors,
    redirect_messages,
)
from clusters.management.printed_commands import make_runnable
from clusters.management.tables import shorten
from clusters.management.terminal.current import current_terminal
from clusters.management.terminal.interface import Terminal
from clusters.management.verb_arguments import OWNER, split_lists
from clusters.management.verb_parser import (
    accept_cluster_argument,
    adapt_parser,
    select_examples,
)
from clusters.models.guards.external_rules import require_managed
from clusters.models.operation import Via
from clusters.queries.advisory import collect_advisory
from clusters.queries.lookup import find_operation, find_snapshot, require_owner
from clusters.queries.texts import showing_details, translate

MAX_LIMIT = 1000


class ExitCode(IntEnum):
    """Exit codes of the commands."""

    DONE = 0
    FAILED = 1
    BAD_INPUT = 2
    CONFLICT = 3
    TIMED_OUT = 4
    UNHEALTHY = 5
    INTERRUPTED = 130


class PanelCommand(EntryPoint, BaseCommand):
    """Calls an action or a query, prints the result and ends with an exit code.

    Each entry of `examples` holds the arguments of one example in the help.

    A command may run in the web process, even a local one. It therefore acts as
    `self.actor`, and uses only `self.stdout`, `self.stderr`, `self.terminal` and the
    modules `files` and `prompts` for input, output, files and waiting.
    """

    # `performs` sets `access`, `token_scope` and `is_managed_only` from an action.
    # What a remote user needs, as for the matching REST route. None means that the
    # command runs only on the panel's machine.
    access: AccessLevel | None = None
    # For a token limited to clusters. The target is the argument `name`, `operation` or
    # `snapshot`; pass `self.actor.scope` to lookups and lists.
    token_scope = TokenScope.REFUSED
    # Refuse an external cluster as the argument `name`, before any prompt.
    is_managed_only = False

    examples: tuple[str, ...] = ()
    # The invocation: `manage.py list_clusters` or `etcdpanel cluster list`.
    invoked_as = "manage.py"

    requires_system_checks = ()  # slower than the command itself
    suppressed_base_arguments = {  # noqa: RUF012 (as Django declares it)
        "--version",
        "--verbosity",
        "--settings",
        "--pythonpath",
        "--traceback",
        "--no-color",
        "--force-color",
    }

    # Whom the command acts for.
    actor = Actor(user=None, via=Via.COMMAND)
    # The access that a remote user must keep for as long as the command runs
    granted_access = AccessLevel.VIEW
    # The name of the cluster for which a token limited to clusters was accepted
    granted_cluster = ""
    # The advisory warnings so far, which `print_json` adds to the result
    advisory: Sequence[Problem] = ()

    @property
    def terminal(self) -> Terminal:
        return current_terminal()

    @property
    def subcommand(self) -> str:
        return self.invoked_as.partition(" ")[2]

    def required_access(self, args: Namespace) -> AccessLevel | None:
        """Return the access that these arguments need. Anyone may make a dry run."""
        is_dry_run = self.access is not None and getattr(args, "dry_run", False)
        return AccessLevel.VIEW if is_dry_run else self.access

    def authorize(self, args: Namespace) -> None:
        """Raise PanelError unless a remote user may run the command."""
        level = self.required_access(args)
        if level is None:
            raise local_only_error()
        if self.actor.is_cluster_limited:
            target = self._find_target(args)
            require_token_scope(self.actor, self.token_scope, target)
            if self.token_scope == TokenScope.CLUSTER:
                self.granted_cluster = target
        authorize(self.actor, level)
        self.granted_access = level

    def _find_target(self, args: Namespace) -> str:
        if self.token_scope == TokenScope.OPERATION:
            return str(find_operation(args.operation, scope=self.actor.scope))
        if self.token_scope == TokenScope.SNAPSHOT:
            return str(find_snapshot(args.snapshot, scope=self.actor.scope))
        return str(args.name) if self.token_scope == TokenScope.CLUSTER else ""

    def _authorize_and_audit(self, args: Namespace) -> None:
        try:
            self.authorize(args)
        except PanelError as error:
            command = get_old_name(self.subcommand)
            cluster = self._find_cluster_for_audit(args)
            record_refusal(
                self.actor, "command.run", error.code, target=command, cluster=cluster
            )
            raise

    def _find_cluster_for_audit(self, args: Namespace) -> ClusterArgument:
        try:
            target = self._find_target(args)
        except PanelError:
            return None
        if self.token_scope == TokenScope.OPERATION:
            return subjects.operation({"operation_id": target}).cluster
        if self.token_scope == TokenScope.SNAPSHOT:
            return subjects.describe_snapshot(target).cluster
        return target

    def run(self, args: Namespace) -> ExitCode:
        """Run the command and return its exit code."""
        raise NotImplementedError

    def create_parser(
        self, prog_name: str, subcommand: str, **kwargs: Any
    ) -> CommandParser:
        """Build the parser, letting etcd's `--version` override Django's."""
        kwargs.setdefault("conflict_handler", "resolve")
        kwargs.setdefault("formatter_class", ExampleHelpFormatter)
        with translation.override(shell_language()):
            self.help = _(self.help)
            parser = super().create_parser(prog_name, subcommand, **kwargs)
            parser.add_argument(
                "--json", action="store_true", help=_("print JSON, for programs")
            )
            self.invoked_as = parser.prog
            redact_usage_errors(parser)
            if self.terminal.is_in_web_process:
                parser.color = False  # argparse would check the web process's terminal
                redirect_messages(parser, self.stdout, self.stderr)
            examples: Sequence[str] = self.examples
            if subcommand in VERBS:
                examples = select_examples(subcommand, examples)
            # The other commands without a noun were released with argparse's rules.
            if subcommand in VERBS or subcommand == "status":
                arrange = adapt_parser(parser, subcommand).arrange
                prepare_arguments(
                    parser, translation.override(shell_language())(arrange)
                )
            else:
                accept_cluster_argument(parser, get_module(subcommand))
                prepare_arguments(parser, partial(split_lists, parser))
            lines = [f"  {parser.prog} {arguments}".rstrip() for arguments in examples]
            epilog = make_runnable("\n".join([_("Examples:"), *lines]))
            parser.epilog = epilog if lines else None
        return parser

    def add_base_argument(self, parser: Any, *args: Any, **kwargs: Any) -> None:
        if args == ("--version",):
            kwargs = {"action": DjangoVersion, "nargs": "?", "default": SUPPRESS}
        elif args[0] in LOCAL_OPTIONS and self.terminal.is_in_web_process:
            kwargs = {"action": RefusedOption, "nargs": "?"}
        super().add_base_argument(parser, *args, **kwargs)

    def command_line(self, name: str, *arguments: str) -> str:
        """Format the command line of another module, spelled as this one was invoked.

        A script or an older client that uses an old spelling gets the same output.
        """
        program, _space, subcommand = self.invoked_as.partition(" ")
        if subcommand in VERBS or subcommand in TOP_LEVEL:
            words = to_current_words(name, arguments)
            return " ".join([program or "manage.py", *words])
        is_django = program in {"", "manage.py"} or "_" in subcommand
        command = name if is_django else name.replace("_", "-")
        return " ".join([program or "manage.py", command, *arguments])

    def execute(self, *args: Any, **options: Any) -> str | None:
        with translation.override(shell_language()):
            return super().execute(*args, **options)

    def handle(self, *_args: Any, **options: Any) -> None:
        with showing_details(is_allowed=not self.actor.is_cluster_limited):
            self._handle(Namespace(**options))

    def _resolve_and_authorize(self, args: Namespace) -> None:
        owner = getattr(args, OWNER, None)
        field = "snapshot" if "snapshot" in args else "operation"
        is_latest = owner and getattr(args, field) == "latest"
        if is_latest and self.subcommand != "snapshot delete":  # which needs an ID
            vars(args)[field], owner = owner, None
        if self.actor.user is not None:
            self._authorize_and_audit(args)
        if owner:
            require_owner(owner, field, getattr(args, field), self.actor.scope)
        if self.is_managed_only:
            require_managed(args.name)

    def _handle(self, parsed: Namespace) -> None:
        try:
            self._resolve_and_authorize(parsed)
            warn = partial(self._print_warning, parsed)
            with collect_advisory(warn) as self.advisory:
                code = self.run(parsed)
        except PanelError as panel_error:
            code = self.report_error(parsed, panel_error)
        except (OperationalError, ProgrammingError) as error:
            if self.terminal.has_token:  # the error can name the database's address
                raise
            self.print_error(_("Cannot use the panel's database: %s") % error)
            self.print_error(_("Start the panel once to set up its database."))
            code = ExitCode.FAILED
        except KeyboardInterrupt:
            code = ExitCode.INTERRUPTED
        if code:
            sys.exit(code)

    # Output

    def print_line(self, line: str = "") -> None:
        """Print a message. Its command lines name the program as the user runs it."""
        self.stdout.write(make_runnable(line))

    def print_data(self, line: str) -> None:
        """Print a line with a key's value or from a log, unchanged."""
        self.stdout.write(line)

    def print_table(self, lines: Iterable[str]) -> None:
        """Print lines, truncated to the terminal width only if stdout is a terminal."""
        lines = map(make_runnable, lines)
        if self.stdout.isatty():
            columns = self.terminal.columns()
            lines = [shorten(line, columns) for line in lines]
        for line in lines:
            self.stdout.write(line)

    def ask(self, question: str) -> str:
        """Print a question and return the line that the user types."""
        self.stdout.write(question, ending="")
        self.stdout.flush()
        return self.terminal.read_line().strip()

    def print_error(self, line: str) -> None:
        self.stderr.write(make_runnable(line))

    def _print_warning(self, args: Namespace, warning: Problem) -> None:
        if not args.json:
            params = {"code": warning.code, "message": translate(warning.text)}
            self.print_error(_("Warning (%(code)s): %(message)s") % params)

    def print_json(self, data: Any, indent: int | None = 2) -> None:
        if self.advisory and isinstance(data, dict) and "warnings" not in data:
            found = [
                {"code": p.code, "message": translate(p.text)} for p in self.advisory
            ]
            data = {**data, "warnings": found}
        self.stdout.write(
            json.dumps(data, cls=DjangoJSONEncoder, ensure_ascii=False, indent=indent)
        )

    def report_error(self, args: Namespace, error: PanelError) -> ExitCode:
        if args.json:
            self.print_json(_error_json(error))
        else:
            for line in _error_lines(error):
                self.print_error(line)
        return (
            ExitCode.CONFLICT
            if isinstance(error, ConflictError)
            else ExitCode.BAD_INPUT
        )


def local_only_error() -> PanelError:
    return PanelError(
        say("This command runs only on the panel's machine."),
        code="local_only",
        advice=say(
            "Run it there, without --url and ETCDPANEL_URL, and with the panel's "
            "settings. Under systemd, use etcdpanel-local."
        ),
    )


def choices_help(names: Iterable[str]) -> str:
    """Return the help text for an option with fixed choices and a default."""
    return _("%(names)s (default %%(default)s)") % {"names": ", ".join(names)}


def add_limit(parser: CommandParser) -> None:
    """Add the `--limit` option for long lists."""
    parser.add_argument(
        "--limit",
        type=int,
        default=50,
        metavar="N",
        help=_("maximum number of rows (default %(default)s)"),
    )


def validate_limit(limit: int) -> None:
    """Raise SpecError if the limit is out of range."""
    if not 1 <= limit <= MAX_LIMIT:
        text = say("Choose from 1 to {most}.", most=MAX_LIMIT)
        raise SpecError([Problem(field="limit", code="limit_invalid", text=text)])


def shell_language() -> str:
    """Return the language of the shell's locale, or English."""
    named = current_terminal().locale()
    try:
        return translation.get_supported_language_variant(
            named.partition(".")[0].replace("_", "-").lower()
        )
    except LookupError:
        return "en"


def _error_lines(error: PanelError) -> Iterator[str]:
    if not isinstance(error, SpecError):
        field = "name: " if isinstance(error, NotFoundError) else ""
        yield field + translate(error.text)
        if error.advice:
            yield translate(error.advice)
        return
    for problem in error.problems:
        yield f"{problem.field}: {translate(problem.text)}"
        if problem.can_accept:
            yield "  " + _("To accept it: --accept %s") % problem.code
        elif problem.field == "confirm":
            yield "  " + _("Give it with --confirm.")


def _error_json(error: PanelError) -> dict[str, Any]:
    """Serialize an error with the same keys as the REST API."""
    errors: dict[str, list[dict[str, Any]]] = {}
    for problem in error.problems if isinstance(error, SpecError) else ():
        errors.setdefault(problem.field, []).append(
            {
                "code": problem.code,
                "message": translate(problem.text),
                "can_accept": problem.can_accept,
            }
        )
    return {
        **(error.extra if isinstance(error, ConflictError) else {}),
        "code": error.code,
        "detail": translate(error.text),
        "advice": translate(error.advice),
        "errors": errors,
    }
