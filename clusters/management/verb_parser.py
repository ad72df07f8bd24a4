"""Adapt a command's parser to one of its verbs in `core/command_names.py`."""

# argparse has no public way to inspect, rename or remove an argument.
# ruff: noqa: SLF001

import re
from argparse import SUPPRESS, Action, ArgumentParser, Namespace
from collections.abc import Iterable
from textwrap import fill
from typing import Any

from django.utils.translation import gettext as _

from clusters.core.command_lookup import find_verbs, to_current_words
from clusters.core.command_names import RENAMED_FLAGS, VERBS, Verb
from clusters.management.durations import days
from clusters.management.parser import DjangoVersion
from clusters.management.verb_arguments import OWNER, VerbArguments, is_repeatable

_OTHER_CLUSTER_SETTINGS = {
    flag: command
    for command, flags in {
        "cluster set-connection": "--endpoints --cacert --cert --key --user --via",
        "option set": "--option --image --memory --cpus --label",
        "cluster resize": "--size",
        "cluster upgrade": "--version",
        "tls enable": "--tls",
    }.items()
    for flag in flags.split()
}
# Their argument `name` is either cluster of a migration.
_TAKE_ANY_CLUSTER = (
    *("show_migration", "end_migration"),
    *("copy_late_writes", "resolve_late_write"),
)
# Their argument `name` is not that of an existing cluster.
_OTHER_NOUNS = ("host", "destination", "channel", "discovery")
_NAME_NEW_CLUSTER = ("create_cluster", "import_cluster")
_ALWAYS_KEPT = ("--help", "--json")


def adapt_parser(parser: ArgumentParser, name: str) -> VerbArguments:
    """Change the parser, and return what prepares a command line for it."""
    verb = VERBS.get(name, Verb(name))
    parser.allow_abbrev = False
    if verb.summary:
        parser.description = _(verb.summary)
    others = {one.implies: n for n, one in find_verbs(verb.module).items()}
    implied = _get_implied_values(parser, verb.implies)
    for action in list(parser._actions):
        if action.dest in implied or not _is_kept(action, verb, others):
            _remove(parser, action)
        elif verb.requires in (action.option_strings or [action.dest]):
            action.required, action.nargs = True, None
    parser.set_defaults(**implied)
    renamed = RENAMED_FLAGS.get(verb.module, {})
    for old, new in renamed.items():
        if found := parser._option_string_actions.pop(old, None):
            found.option_strings = [new]
            parser._option_string_actions[new] = found
    flags = _name_positionals(parser, verb, name.partition(" ")[0])
    _accept_variations(parser, name)
    if name == "cluster set":
        others |= _OTHER_CLUSTER_SETTINGS
    parser.usage = _format_usage(parser)
    return VerbArguments(parser, verb.module, flags, others)


def accept_cluster_argument(parser: ArgumentParser, module: str) -> None:
    """Let the old spelling of a list take its cluster without `--cluster`."""
    verbs = find_verbs(module).values()
    is_list = any(verb.first.startswith("--cluster ") for verb in verbs)
    if is_list and not parser._get_positional_actions():
        group = parser.add_mutually_exclusive_group()
        group._group_actions.append(parser._option_string_actions["--cluster"])
        group.add_argument("cluster", nargs="?", default=SUPPRESS, help=SUPPRESS)


def select_examples(name: str, examples: Iterable[str]) -> list[str]:
    """Return the verb's own examples, or those of its module that belong to it."""
    verb = VERBS[name]
    split = (re.findall(r"""(?:'[^']*'|"[^"]*"|\S)+""", line) for line in examples)
    lines = (to_current_words(verb.module, words) for words in split)
    return [*verb.examples] or [" ".join(line[1:]) for line in lines if line[0] == name]


def _get_implied_values(parser: ArgumentParser, word: str) -> dict[str, Any]:
    values = Namespace()
    for action in parser._actions:
        if word in (action.option_strings or action.choices or ()):
            action(parser, values, word, word)
    return vars(values)


def _is_kept(action: Action, verb: Verb, implied_flags: Iterable[str]) -> bool:
    names = set(action.option_strings or [action.dest])
    if isinstance(action, DjangoVersion) or names & {
        *verb.without.split(),
        *implied_flags,
    }:
        return False
    if verb.only is None or not action.option_strings or action.help == SUPPRESS:
        return True
    return bool(names & {*_ALWAYS_KEPT, *verb.only.split(), *verb.last.split()})


def _remove(parser: ArgumentParser, action: Action) -> None:
    """Remove the argument; the command gets its default."""
    parser._remove_action(action)
    for flag in action.option_strings:
        del parser._option_string_actions[flag]
    for group in (*parser._action_groups, *parser._mutually_exclusive_groups):
        if action in group._group_actions:
            group._group_actions.remove(action)
    if action.default != SUPPRESS:
        parser.set_defaults(**{action.dest: action.default})


def _name_positionals(
    parser: ArgumentParser, verb: Verb, noun: str
) -> dict[str, Action]:
    """Add the verb's positional arguments; return all by the flags that give them."""
    flags: dict[str, Action] = {}
    is_other = verb.module in {*_NAME_NEW_CLUSTER, *_TAKE_ANY_CLUSTER}
    takes_cluster = not is_other and noun not in _OTHER_NOUNS
    for action in parser._get_positional_actions():
        if (action.metavar or action.dest) == "name" and takes_cluster:
            action.metavar = "CLUSTER"
        action.metavar = str(action.metavar or action.dest).upper()
        flags[f"--{action.metavar.lower()}"] = action
        if action.dest == "name" and verb.module in _TAKE_ANY_CLUSTER:
            flags["--cluster"] = action
    if flags.keys() & {"--snapshot", "--operation"}:
        text = _("name of the cluster that the ID belongs to")
        owner = parser.add_argument(OWNER, nargs="?", metavar="CLUSTER", help=text)
        flags["--cluster"] = _move_to_front(parser, owner)
    if argument := verb.first or verb.last:
        flag, metavar = argument.split()
        added = _make_positional(parser, parser._option_string_actions[flag], metavar)
        flags[flag] = flags[f"--{metavar.lower()}"] = added
        if verb.first:
            _move_to_front(parser, added)
    return {f: a for f, a in flags.items() if f not in parser._option_string_actions}


def _make_positional(parser: ArgumentParser, flag: Action, metavar: str) -> Action:
    _remove(parser, flag)
    added = parser.add_argument(flag.dest, metavar=metavar, help=flag.help)
    added.type, added.required = flag.type, flag.required
    added.nargs = "+" if is_repeatable(flag) else None if flag.required else "?"
    return added


def _move_to_front(parser: ArgumentParser, action: Action) -> Action:
    for actions in (parser._actions, parser._positionals._group_actions):
        actions.remove(action)
        actions.insert(0, action)
    return action


def _format_usage(parser: ArgumentParser) -> str:
    """Name the positional arguments and the required flags; help lists the rest."""
    forms: dict[object, str] = {"?": "[{}]", "*": "[{} ...]", "+": "{} ..."}
    positionals = (
        forms.get(action.nargs, "{}").format(action.metavar)
        for action in parser._get_positional_actions()
    )
    required = (
        f"{action.option_strings[-1]} {action.metavar or action.dest.upper()}"
        for action in parser._get_optional_actions()
        if action.required
    )
    line = " ".join([parser.prog, *positionals, *required, "[OPTIONS]"])
    return fill(line, 73, subsequent_indent=" " * 9, break_on_hyphens=False)


def _accept_variations(parser: ArgumentParser, name: str) -> None:
    """Take `--wait` where the command waits anyway, and units after `--days`."""
    known = parser._option_string_actions.keys()
    is_auth = name.partition(" ")[0] in {
        "application",
        "auth",
        "etcd-user",
        "etcd-role",
    }
    waits = is_auth or known & {"--timeout", "--no-wait"}
    if waits and not known & {"--wait", "--follow"}:
        parser.add_argument(
            "--wait", action="store_true", default=SUPPRESS, help=SUPPRESS
        )
    if (action := parser._option_string_actions.get("--days")) and action.type is int:
        action.type = days
