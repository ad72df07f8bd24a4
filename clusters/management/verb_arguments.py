"""Bring the arguments that a user typed into the form that argparse expects."""

# argparse has no public way to inspect its arguments.
# ruff: noqa: SLF001

import re
from argparse import SUPPRESS, Action, ArgumentParser, _AppendAction
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from typing import NoReturn

from django.utils.translation import gettext as _

from clusters.core.command_names import RENAMED_FLAGS
from clusters.core.flag_synonyms import find_flag

# The optional cluster before the ID of a snapshot or an operation
OWNER = "owner_cluster"
# argparse needs quadratic time in the number of flags.
MAX_LIST_ITEMS = 1000
# Where they are repeatable, these flags also take commas. No others do: a comma is part
# of a key, a path, a label or an option's value.
_LISTS = (
    *("--host", "--hosts", "--to", "--cluster", "--member", "--member-name"),
    "--advertised-host",
    *("--client-port", "--peer-port", "--server-name", "--name-server", "--address"),
    *("--state", "--accept"),
)
# etcd allows a comma in a role's name, so the old spellings must not split these.
_ROLE_LISTS = ("--role", "--grant", "--revoke")
# The flags that their command splits itself, by destination. Repeats are joined.
_JOINED = {
    "migrate_cluster": ("client_ports",),
    "set_maintenance_window": ("days",),
    "create_store": ("member_url", "panel_url"),
}
# In kubectl and etcdctl, these flags name a format and not a file.
_FORMAT = re.compile(r"(?:-o|--output|-w|--write-out)=(jsonl?|ya?ml|csv|table|wide)")
_FLAG = re.compile(r"--?[^\W\d][^\s=]*(=.*)?", re.DOTALL)


def is_repeatable(action: Action | None) -> bool:
    return isinstance(action, _AppendAction)


def split_lists(
    parser: ArgumentParser, words: Sequence[str], flags: Collection[str] = _LISTS
) -> list[str]:
    """Turn `--host a,b` into `--host=a --host=b`."""
    result: list[str] = []
    for at, word in enumerate(words):
        if word == "--":
            return [*result, *words[at:]]
        is_value = bool(result) and not word.startswith("-")
        flag, value = (result[-1], word) if is_value else word.partition("=")[::2]
        action = parser._option_string_actions.get(flag)
        is_list = flag in flags and is_repeatable(action)
        if is_list and (items := _split(value)) != [value]:
            result[len(result) - is_value :] = [f"{flag}={one}" for one in items]
            if len(result) - at > MAX_LIST_ITEMS:
                parser.error(_("Lists may have at most %s items.") % MAX_LIST_ITEMS)
        else:
            result.append(word)
    return result


def _split(value: str) -> list[str]:
    items = (item.strip() for item in re.split("[,\uff0c]", value))
    return list(filter(None, items)) or [value]


@dataclass(frozen=True, slots=True)
class VerbArguments:
    """Takes flags and positional arguments in any order, and the latter as flags."""

    parser: ArgumentParser
    module: str
    positional_flags: Mapping[str, Action]
    # The commands that stand for a flag of the same module
    commands_by_flag: Mapping[str, str]

    def arrange(self, words: Sequence[str]) -> list[str]:
        known = {**self.positional_flags, **self.parser._option_string_actions}
        flags: list[str] = []
        unnamed: list[str] = []
        values: dict[Action, list[str]] = {}
        rest = self._replace_idioms(words)
        for word in rest:
            if word in {"-h", "--help"}:
                return [word]
            if word == "--":
                unnamed += rest
            elif not _FLAG.fullmatch(word):
                unnamed.append(word)
            elif (action := known[flag := self._find_flag(word, known)]).nargs == 0:
                flags.append(
                    flag + "".join(word.partition("=")[1:]).removesuffix("=true")
                )
            elif (flag, self.module, unnamed) == ("--cluster", "copy_keys", []):
                # It names the target here, and the first argument everywhere else.
                self.parser.error(_("Give the source first, and then the target."))
            else:
                values.setdefault(action, []).append(self._read_value(word, rest))
        flags += (
            f"{action.option_strings[-1]}={value}"
            for action, given in values.items()
            if action.option_strings
            for value in self._merge(action, given)
        )
        flags = split_lists(self.parser, flags, (*_LISTS, *_ROLE_LISTS))
        positionals = list(self._order_positionals(unnamed, values))
        return [*flags, "--", *positionals] if positionals else flags

    def _replace_idioms(self, words: Sequence[str]) -> Iterator[str]:
        """Turn `-o json` and `--password-stdin` into the command's own flags."""
        rest = deque(words)
        while rest and rest[0] != "--":
            word = rest.popleft()
            if rest and _FORMAT.fullmatch(f"{word}={rest[0]}"):
                word += f"={rest.popleft()}"
            if not (found := _FORMAT.fullmatch(word)):
                flag = re.sub(r"-stdin$", "-file", word)
                is_stdin = flag != word and flag in self.parser._option_string_actions
                yield f"{flag}=-" if is_stdin else word
            elif found[1] not in {"table", "wide"}:
                is_json = found[1] == "json" and self.module != "export_keys"
                yield "--json" if is_json else f"--format={found[1]}"
        yield from rest

    def _find_flag(self, word: str, known: Mapping[str, Action]) -> str:
        typed = word.partition("=")[0]
        typed = RENAMED_FLAGS.get(self.module, {}).get(typed, typed)
        return find_flag(typed, known, self.module) or self._refuse_flag(typed)

    def _refuse_flag(self, flag: str) -> NoReturn:
        known = self.parser._option_string_actions
        shown = [name for name, action in known.items() if action.help != SUPPRESS]
        start = (
            ("--confirm", "--accept") if flag in {"-y", "--yes", "--force"} else flag
        )
        meant = [name for name in shown if name.startswith(start)]
        if command := self.commands_by_flag.get(flag):
            meant = [f"{self.parser.prog.split()[0]} {command}"]
        alike = [name for name in shown if ("--no-" in name) == ("--no-" in flag)]
        meant = meant or get_close_matches(flag, alike, n=1, cutoff=0.8)
        advice = _("Did you mean %s?") if meant else _("Its flags: %s")
        text = _("This command has no flag %s.") % flag[:60]
        if self.module == "add_host" and not flag.startswith("--"):
            text += " " + _("Put an ssh command in quotes.")
        self.parser.error(f"{text} {advice % ', '.join(meant or shown)}")

    def _read_value(self, word: str, rest: Iterator[str]) -> str:
        if "=" in word:
            return word.partition("=")[2]
        if (value := next(rest, "--")) == "--" or _FLAG.fullmatch(value):
            self.parser.error(_("%s needs a value.") % word)
        return value

    def _merge(self, action: Action, values: list[str]) -> list[str]:
        """Refuse a second value where argparse would drop the first."""
        if is_repeatable(action) or action.nargs in {"*", "+"}:
            return values
        if action.dest in _JOINED.get(self.module, ()):
            return [",".join(values)]
        if len(set(values)) > 1:
            name = "/".join(action.option_strings) or action.metavar
            self.parser.error(_("Give %s only once.") % name)
        return values[:1]

    def _order_positionals(
        self, unnamed: list[str], named: Mapping[Action, list[str]]
    ) -> Iterator[str]:
        actions = self.parser._get_positional_actions()
        spare = len(unnamed) - sum(a.nargs is None and a not in named for a in actions)
        for action in actions:
            given = self._merge(action, named[action]) if action in named else []
            if action.nargs in {"*", "+"}:
                given, unnamed = [*given, *unnamed], []
            elif unnamed and not given and (action.nargs is None or spare > 0):
                given = [unnamed.pop(0)]
                spare -= action.nargs == "?"
            elif not given and action.required and actions[0].dest != OWNER:
                self.parser.error(_("%s is missing.") % action.metavar)
            for value in given:  # only lists of clusters and of roles have "+"
                yield from _split(value) if action.nargs == "+" else [value]
        if unnamed:
            text = _("Unexpected argument: %s") % unnamed[0][:60]
            self.parser.error(
                f"{text}\n{self.parser.description}\n{self.parser.epilog}"
            )
