"""Run a command line on a remote panel if one is selected, or else on this home's."""

import json
import os
import re

from clusters.core.command_lookup import get_old_name, is_help_or_noun, resolve_words
from clusters.core.command_names import VERBS
from clusters.core.printed_commands import with_program
from etcdpanel import __version__
from etcdpanel.installation import LOGIN_COMMANDS
from etcdpanel.invocation import find_program
from etcdpanel.remote.errors import INTERRUPTED, ClientError, usage_error
from etcdpanel.remote.selection import (
    is_local_command,
    is_panel_command,
    select_target,
    split_url_option,
)
from etcdpanel.up.console import print_error, say

# How Python represents a byte of an argument that it cannot decode
_UNDECODED_BYTE = re.compile("[\udc80-\udcff]")


def run_remotely(program: str, args: list[str]) -> int | None:
    """Return the exit code, or None if the command is to run in this process."""
    url, rest = split_url_option(args)
    if url is not None and is_help_or_noun(rest):
        from etcdpanel.help_page import render_help

        if page := render_help(program, rest):
            say(with_program(page.rstrip(), find_program()))
            return 0
    if rest[:1] == ["help"] and rest[1:] and not rest[1].startswith("-"):
        rest = [resolve_words(rest[1:])[0], "--help"]
    command, *arguments = resolve_words(rest) or ["help"]
    try:
        return _run(program, url, command, arguments)
    except KeyboardInterrupt:
        return INTERRUPTED
    except ClientError as error:
        if error.code == "no_such_command" and not is_panel_command(command):
            _report_unknown(program, rest)
        else:
            _report(error, as_json="--json" in arguments, command=command)
        return error.exit_code


def report_invalid_argument(arguments: list[str]) -> int | None:
    """Report an argument that is not text, and return the exit code; else None."""
    invalid = next(filter(_UNDECODED_BYTE.search, arguments), None)
    if invalid is None:
        return None
    shown = repr(os.fsencode(invalid)[:200]).removeprefix("b")
    error = usage_error(f"The argument {shown} is not valid UTF-8.")
    _report(error, as_json="--json" in arguments)
    return error.exit_code


def _run(
    program: str, url: str | None, command: str, arguments: list[str]
) -> int | None:
    if command in LOGIN_COMMANDS:
        from etcdpanel.remote.login import login, logout

        run = login if command == "login" else logout
        return run(program, arguments if url is None else [url, *arguments])
    target = select_target(url, command)
    if target is None:
        is_text = not any(map(_UNDECODED_BYTE.search, arguments))
        if not (is_text and is_panel_command(command)) or is_local_command(command):
            return None
        from etcdpanel.remote.forwarding import forward

        return forward(program, command, arguments)
    if code := report_invalid_argument([command, *arguments]):
        return code
    from etcdpanel.remote.client import RemoteCommand
    from etcdpanel.remote.connection import Connection

    return RemoteCommand(Connection(target), command, arguments).run(program)


def _report(error: ClientError, *, as_json: bool, command: str = "") -> None:
    advice = error.advice
    if error.code == "no_such_command":
        advice = f"The panel is older than this client ({__version__}). Upgrade it."
        if command in VERBS:
            advice += f" Until then, try: etcdpanel {get_old_name(command)} --help"
    if as_json:
        body = {"code": error.code, "detail": error.detail, "advice": advice}
        say(json.dumps({**body, "errors": {}}, indent=2))
        return
    for line in filter(None, (error.detail, advice)):
        print_error(with_program(line, find_program()))


def _report_unknown(program: str, words: list[str]) -> None:
    from etcdpanel.suggestions import report_unknown_command

    report_unknown_command(program, words)
