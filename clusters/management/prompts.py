"""Terminal prompts to accept warnings and confirm names."""

import sys
from argparse import Namespace
from collections.abc import Callable, Iterable

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.core.byte_order import without_mark
from clusters.core.errors import PanelError, SpecError, field_problem
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.terminal.current import current_terminal
from clusters.queries.texts import translate


def add_accept(parser: CommandParser) -> None:
    parser.add_argument(
        "--accept",
        action="append",
        default=[],
        metavar="CODE",
        help=_("accept a warning by its code (repeatable)"),
    )


def with_accepted_warnings[Result](
    command: PanelCommand,
    args: Namespace,
    create: Callable[[tuple[str, ...]], Result],
    question: str = "",
) -> Result:
    """Call `create` with the accepted warning codes, prompting to accept more.

    The SpecError is re-raised if it contains errors, if there is no terminal, and under
    `manage.py`, which older scripts call without expecting a prompt.
    """
    accepted = tuple(args.accept)
    while True:
        try:
            return create(accepted)
        except SpecError as error:
            only_warnings = all(problem.can_accept for problem in error.problems)
            if args.json or not only_warnings or not is_interactive(command):
                raise
            for problem in error.problems:
                command.print_error(f"{problem.field}: {translate(problem.text)}")
            if not prompt_yes_no(command, question or _("Create it anyway? [y/N] ")):
                sys.exit(ExitCode.BAD_INPUT)
            accepted += tuple(problem.code for problem in error.problems)


def read_confirmation(
    command: PanelCommand,
    args: Namespace,
    name: str,
    question: str,
    preamble: Iterable[str] = (),
) -> str:
    """Return `--confirm`, or prompt for the name at a terminal, after `preamble`."""
    if args.confirm is not None:
        return str(args.confirm)
    if args.json or not command.terminal.is_interactive():
        return ""
    for line in preamble:
        command.print_line(line)
    return command.ask(question % name)


def read_password(user: str, *, keeps_mark: bool = False) -> str:
    """Prompt for a password at a terminal, or else read a line of standard input."""
    terminal = current_terminal()
    if terminal.is_interactive():
        return read_hidden(_("Password of %s: ") % user)
    line = terminal.read_line().rstrip("\r\n")
    return line if keeps_mark else without_mark(line)


def with_existing_password[Result](
    password: str, log_in: Callable[[str], Result]
) -> Result:
    """Call `log_in` without the password's byte order mark; if refused, with it."""
    plain = without_mark(password)
    try:
        return log_in(plain)
    except SpecError as error:
        codes = {problem.code for problem in error.problems}
        if plain == password or "login_refused" not in codes:
            raise
    return log_in(password)


def read_hidden(prompt: str) -> str:
    """Prompt without echo; the end of input gives ""."""
    try:
        return current_terminal().read_password(prompt)
    except EOFError:
        return ""
    except UnicodeDecodeError as error:
        text = say(
            "The input is not valid {encoding}. Set LANG to the terminal's locale.",
            encoding=error.encoding,
        )
        raise PanelError(text, code="client_encoding") from None


def read_new_passphrase() -> str:
    """Prompt twice, because nothing could be decrypted after a typo."""
    typed = read_hidden(_("Passphrase: "))
    if typed and read_hidden(_("Repeat the passphrase: ")) != typed:
        text = say("The two passphrases differ.")
        raise SpecError([field_problem("passphrase", "mismatch", text)])
    return typed


def is_interactive(command: PanelCommand) -> bool:
    """Return whether stdin is a terminal and the program is not `manage.py`."""
    return command.terminal.is_interactive() and not command.invoked_as.startswith(
        "manage.py"
    )


def prompt_yes_no(command: PanelCommand, question: str) -> bool:
    return command.ask(question).lower() in {"y", "yes"}
