"""The command-line interface, read from the parsers, and its breaking changes."""

import argparse
import json
from typing import Any

from django.core.management import get_commands, load_command_class

from clusters.management.base import ExitCode

Spec = dict[str, Any]
DJANGO = {"--help", "--skip-checks"}


def command_line() -> Spec:
    """Return every command with its arguments, and the exit codes."""
    names = sorted(name for name, app in get_commands().items() if app == "clusters")
    return {
        "commands": {name: _arguments(name) for name in names},
        "exit_codes": {code.name.lower(): code.value for code in ExitCode},
    }


def _arguments(name: str) -> Spec:
    """Return a command's arguments by flag or position, without Django's own."""
    parser = load_command_class("clusters", name).create_parser("manage.py", name)
    own = [
        action
        for action in parser._actions
        if action.help != argparse.SUPPRESS
        and not DJANGO.intersection(action.option_strings)
    ]
    positionals = [action for action in own if not action.option_strings]
    found = {
        f"place {at}": _describe_action(action)
        for at, action in enumerate(positionals, 1)
    }
    for action in own:
        found |= {flag: _describe_action(action) for flag in action.option_strings}
    return found


def _describe_action(action: argparse.Action) -> Spec:
    kind = type(action).__name__.strip("_").removesuffix("Action")
    return {
        "action": kind,
        "dest": action.dest,
        "nargs": action.nargs,
        "type": getattr(action.type, "__name__", "str"),
        "choices": None if action.choices is None else sorted(action.choices),
        "required": action.required,
        "default": json.loads(json.dumps(action.default)),  # as a recording has it
    }


def find_breaking_changes(old: Spec, new: Spec) -> list[str]:
    """Return one line for each change that would break a script."""
    lost = []
    for name, arguments in old.items():
        if name not in new:
            lost.append(f"{name}: gone")
            continue
        for flag, today in new[name].items():
            if flag not in arguments and today["required"]:
                lost.append(f"{name} {flag}: needed now")
        for flag, before in arguments.items():
            if flag in new[name]:
                changes = _changes(before, new[name][flag])
                lost += [f"{name} {flag}: {change}" for change in changes]
            else:
                lost.append(f"{name} {flag}: gone")
    return lost


def _changes(old: Spec, new: Spec) -> list[str]:
    """Return the changes that reject an argument or parse it differently."""
    found = [
        f"{key} {new[key]}, was {old[key]}"
        for key in ("action", "dest", "nargs", "type", "default")
        if old[key] != new[key]
    ]
    if new["required"] and not old["required"]:
        found.append("needed now")
    if old["choices"] is None and new["choices"] is not None:
        found.append(f"only {new['choices']}, was any")
    lost = {*(old["choices"] or ())} - {*(new["choices"] or old["choices"] or ())}
    return found + [f"choice {choice} gone" for choice in sorted(lost)]
