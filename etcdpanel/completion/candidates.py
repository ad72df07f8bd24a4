"""Choose the completions for the last word of a command line."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from clusters.core.command_lookup import normalize_word, resolve_words
from clusters.core.command_names import NOUNS
from etcdpanel.completion.command_table import Argument, CommandEntry
from etcdpanel.remote.selection import split_url_option

URL_FLAG = "--url"
_ID = re.compile(r"[0-9a-f-]{4,36}")
# Takes the value of `--url`, if there is one.
ClusterNames = Callable[[str | None], Iterable[str]]


@dataclass(frozen=True, slots=True)
class Candidates:
    """Words with their descriptions. With `is_path`, the shell completes files."""

    words: Mapping[str, str] = field(default_factory=dict)
    is_path: bool = False


def find_candidates(
    words: Sequence[str], table: Mapping[str, CommandEntry], clusters: ClusterNames
) -> Candidates:
    """Complete the last of `words`, which follow the program's name.

    For `--flag=value`, the candidates are values, without the flag.
    """
    *before, current = _split_values(words)
    if before[-1:] == [URL_FLAG]:
        return Candidates()
    url, before = split_url_option(before)
    before = resolve_words(before)
    topic = before[1:] if before[:1] == ["help"] else before
    if not topic:
        found = Candidates(_list_commands(table, is_first=not before))
    elif (noun := normalize_word(" ".join(topic))) in NOUNS:
        found = Candidates({v: table[f"{noun} {v}"]["summary"] for v in NOUNS[noun]})
    elif entry := table.get(before[0].replace("_", "-")):
        found = _complete_argument(entry, before, current, lambda: clusters(url))
    else:
        return Candidates()
    matching = {w: text for w, text in found.words.items() if w.startswith(current)}
    return Candidates(matching, found.is_path)


def _split_values(words: Sequence[str]) -> list[str]:
    """Split `--flag=value` into two words."""
    return [
        part
        for word in words or [""]
        for part in (word.split("=", 1) if word.startswith("--") else [word])
    ]


def _list_commands(
    table: Mapping[str, CommandEntry], *, is_first: bool
) -> dict[str, str]:
    commands = {
        name: one["summary"]
        for name, one in table.items()
        if one["summary"] and " " not in name
    }
    first = {"help": "List the commands.", URL_FLAG: "address of a remote panel"}
    return commands | first if is_first else commands


def _complete_argument(
    entry: CommandEntry,
    before: Sequence[str],
    current: str,
    clusters: Callable[[], Iterable[str]],
) -> Candidates:
    options = {flag: one for one in entry["arguments"] for flag in one["flags"]}
    positionals = [one for one in entry["arguments"] if not one["flags"]]
    pending: Argument | None = None
    position = 0
    for word in before[1:]:
        if pending is not None:
            pending = None
        elif word in options and options[word]["takes_value"]:
            pending = options[word]
        elif word == "-" or not word.startswith("-"):
            follows_owner = position == 1 and entry["has_owner"] and _ID.fullmatch(word)
            position += not follows_owner
    if before[0] == "etcdctl" and position:  # the rest belongs to etcdctl
        return Candidates(is_path=True)
    if pending is None and not current.startswith("-"):
        repeated = [one for one in positionals if one["repeats"]]
        pending = next(iter(positionals[position:] or repeated), None)
    if pending is None:
        return Candidates({flag: one["help"] for flag, one in options.items()})
    values = clusters() if pending["is_cluster"] else pending["choices"]
    return Candidates(dict.fromkeys(values, ""), pending["is_path"])
