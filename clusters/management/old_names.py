"""Keep the old names of commands and flags working, without listing them in help."""

from argparse import SUPPRESS
from importlib import import_module
from typing import Any

from django.core.management.base import CommandParser

from clusters.core.old_names import OLD_COMMANDS, OLD_FLAGS


def renamed_command(module: str) -> Any:
    """Return the current command for the module that has its old name."""
    package, _, old = module.rpartition(".")
    return import_module(f"{package}.{OLD_COMMANDS[old]}").Command


def add_renamed_flag(
    parser: CommandParser, module: str, flag: str, **options: Any
) -> None:
    """Add a flag and its old name. Only the old command's help shows the old name.

    Both store under the old name, which `call_command` callers pass as a keyword.
    """
    flags = OLD_FLAGS[module.rpartition(".")[2]]
    old = next(name for name, current in flags.items() if current == flag)
    options["dest"] = old.removeprefix("--").replace("-", "_")
    parser.add_argument(flag, **options)
    if parser.prog.partition(" ")[2].replace("-", "_") not in OLD_COMMANDS:
        options["help"] = SUPPRESS
    parser.add_argument(old, **options)
