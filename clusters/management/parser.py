"""Adapt Django's argument parser to the terminal on which the command was typed."""

import sys
from argparse import Action, ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from typing import Any

import django
from django.core.management.base import DjangoHelpFormatter, OutputWrapper
from django.utils.translation import gettext as _

from clusters.core.audit.redaction import hide_azure_secrets
from clusters.management.terminal.current import current_terminal

# They would change the web process, or raise an exception in it.
LOCAL_OPTIONS = ("--settings", "--pythonpath", "--traceback")


class ExampleHelpFormatter(DjangoHelpFormatter):
    """Wraps help text but leaves indented examples intact so they can be copied."""

    def __init__(self, prog: str) -> None:
        super().__init__(prog, width=current_terminal().columns() - 2)

    def _fill_text(self, text: str, width: int, indent: str) -> str:
        filled = []
        for line in text.splitlines():
            is_example = line.startswith(" ")
            filled.append(
                line if is_example else super()._fill_text(line, width, indent)
            )
        return "\n".join(filled)


class DjangoVersion(Action):
    """Django's `--version`, which refuses a value: that was meant as etcd's version."""

    def __call__(
        self,
        parser: ArgumentParser,
        namespace: Namespace,  # noqa: ARG002
        values: Any,
        option_string: str | None = None,  # noqa: ARG002
    ) -> None:
        if values is not None:
            parser.error(_("This command has no option --version. See --help."))
        parser._print_message(f"{django.get_version()}\n", sys.stdout)  # noqa: SLF001
        parser.exit()


class RefusedOption(Action):
    """Replaces each of LOCAL_OPTIONS for a remote client."""

    def __call__(
        self,
        parser: ArgumentParser,
        namespace: Namespace,  # noqa: ARG002
        values: Any,  # noqa: ARG002
        option_string: str | None = None,
    ) -> None:
        parser.error(_("%s works only on the panel's machine.") % option_string)


def redirect_messages(
    parser: ArgumentParser, stdout: OutputWrapper, stderr: OutputWrapper
) -> None:
    """Send help and usage errors to these streams; argparse has no public hook."""

    def print_message(message: str, file: object = None) -> None:
        stream = stdout if file is sys.stdout else stderr
        stream.write(message, style_func=str, ending="")

    vars(parser)["_print_message"] = print_message


def redact_usage_errors(parser: ArgumentParser) -> None:
    """Keep a misplaced SAS token out of the errors that quote arguments."""
    error = parser.error
    vars(parser)["error"] = lambda message: error(hide_azure_secrets(message))


def prepare_arguments(
    parser: ArgumentParser, prepare: Callable[[Sequence[str]], list[str]]
) -> None:
    """Pass each command line through `prepare`; Django fixes the parser's class."""
    parse = parser.parse_args

    def parse_args(args: Sequence[str], namespace: Any = None) -> Any:
        return parse(prepare(args), namespace)

    vars(parser)["parse_args"] = parse_args
