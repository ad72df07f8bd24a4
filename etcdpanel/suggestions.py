"""Report an unknown command, with the commands that the user may have meant."""

from collections.abc import Iterable, Sequence
from difflib import get_close_matches

from clusters.core.command_lookup import (
    find_command,
    get_old_name,
    normalize_word,
    to_current_words,
)
from clusters.core.command_names import NOUNS, TOP_LEVEL, VERBS
from clusters.core.printed_commands import with_program
from etcdpanel.help_page import OWN_COMMANDS, get_translator
from etcdpanel.invocation import find_program
from etcdpanel.up.console import print_error

MAX_SUGGESTIONS = 5


def _by_synonym(table: dict[str, str]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for ours, synonyms in table.items():
        for synonym in synonyms.split(", "):
            found.setdefault(synonym, []).append(ours)
    return found


# The words and commands of other tools, by ours that do the same
_WORD_SYNONYMS = _by_synonym(
    {
        "member": "node, peer",
        "host": "node, machine, server",
        "snapshot": "backup, snap",
        "key": "kv",
        "certificate": "cert",
        "operation": "op, job, task",
        "destination": "bucket, place",
        "channel": "webhook, notification",
        "discovery": "store",
        "option": "config, setting, flag",
        "maintenance": "window, maintenance-window",
        "migration": "migrate",
        "application": "app, client",
        "etcd-role": "role",
        "token": "api-token",
        "show": "get, describe, inspect, info, view, status, health, log, watch, wait",
        "list": "get, show, describe, view, status, ps, history, log, export",
        "create": "new, init, make, take, issue, register",
        "set": "update, edit, change, configure, modify, unset, set-role",
        "delete": "del, destroy, drop, unset, clear",
        "revoke": "delete, remove, rm",
        "resize": "scale, grow, shrink",
        "cancel": "abort, stop, kill",
        "verify": "test, validate",
        "compare": "diff",
        "download": "export, fetch",
        "upload": "import",
        "silence": "mute, ack",
        "unsilence": "unmute",
        "undrain": "uncordon",
        "drain": "cordon, evacuate",
        "deny": "disallow, withdraw",
        "end": "cancel, abort, finish",
        "prepare": "create, start",
        "upgrade": "create",
        "analyze": "analyse",
        "compact": "compaction",
    }
)
_COMMAND_SYNONYMS = _by_synonym(
    {
        "status": "health, info, panel status, panel show",
        "run": "up, start, serve, panel start, panel run",
        "stop": "down, quit, panel stop",
        "logs": "member logs, cluster logs",
        "etcdctl": "get, put, del, watch, txn, lease, key get, key list, key ls, "
        "key put, key set, key show, key del, key delete, key watch",
        "cluster list": "list, ls, ps",
        "cluster show": "endpoint, endpoints, alarm list, tls status, tls show",
        "cluster clear-alarms": "alarm, alarm disarm",
        "cluster undo-restore": "migration undo",
        "member list": "cluster members, member health",
        "tls undo": "tls disable",
        "certificate issue": "certificate renew",
        "member add": "member promote",
        "key copy": "make-mirror",
        "migration prepare": "make-mirror, cluster migrate, migrate cluster",
        "snapshot save": "backup, cluster backup, cluster snapshot",
        "panel backup": "backup",
        "alert silence": "silence add, silence create",
        "alert unsilence": "silence expire, silence delete, silence remove",
        "user reset-password": "user passwd",
        "etcd-user set": "user passwd, etcd-user passwd",
    }
)


def report_unknown_command(
    program: str, words: Sequence[str], others: Iterable[str] = ()
) -> None:
    """Print the error. `others` are the names of Django's commands."""
    _ = get_translator()
    noun = normalize_word(words[0])
    is_pair = any(normalize_word(word) in NOUNS for word in words[:2])
    print_error(_("Unknown command: %s") % " ".join(words[: 1 + is_pair])[:100])
    if found := suggest_commands(words, others):
        lines = " / ".join(f"{program} {name}" for name in found)
        print_error(_("Did you mean %s?") % with_program(lines, find_program()))
    page = noun if noun in NOUNS else "help"
    more = with_program(f"{program} {page}", find_program())
    print_error(_("More commands: %s") % more)


def suggest_commands(words: Sequence[str], others: Iterable[str] = ()) -> list[str]:
    """Return the commands for a synonym, a swapped order or a misspelling."""
    typed = [normalize_word(word[:60]) for word in words[:9] if word[:1] != "-"]
    first, second, third = [*typed, "", ""][:3]
    found = (
        _COMMAND_SYNONYMS.get(f"{first} {second}")
        or _find_pair(first, second)
        or _find_containing(f"{first}-{second}-{third}")
        or _find_containing(f"{first}-{second}")
        or (first in NOUNS and (_find_containing(second) or _find_pair(first, third)))
        or _COMMAND_SYNONYMS.get(first)
        or _COMMAND_SYNONYMS.get(first.replace("-", " "))
        or _find_pair(*first.partition("-")[::2])
        or (second in TOP_LEVEL and [second])
        or _find_single(first, others)
    )
    return list(dict.fromkeys(found))[:MAX_SUGGESTIONS]


def _find_meanings(word: str, known: Iterable[str]) -> list[str]:
    singular = word.removesuffix("s")
    synonyms = _WORD_SYNONYMS.get(word) or _WORD_SYNONYMS.get(singular)
    if word in known:
        return [word]
    return [word, singular, *(synonyms or get_close_matches(word, known, 1, 0.76))]


def _find_pair(first: str, second: str) -> list[str]:
    """Find a noun and one of its verbs, in either order."""
    return [
        command
        for one, other in ((first, second), (second, first))
        for noun in _find_meanings(one, NOUNS)
        for verb in _find_meanings(other, NOUNS.get(noun, ()))
        if (command := find_command(noun, verb))
    ]


def _find_containing(typed: str) -> list[str]:
    """Find the commands whose current or old name has all parts of the words."""
    wanted = _to_parts(typed)
    if typed.endswith("-") or not wanted:
        return []
    return [name for name in VERBS if wanted <= _to_parts(name)] or [
        name for name in VERBS if wanted <= _to_parts(f"{name} {get_old_name(name)}")
    ]


def _to_parts(name: str) -> set[str]:
    return {part.removesuffix("s") for part in name.replace("-", " ").split()}


def _find_single(word: str, others: Iterable[str]) -> list[str]:
    if word in NOUNS:
        return []
    meanings = _find_meanings(word, ())
    names = {*NOUNS, *TOP_LEVEL, *OWN_COMMANDS}
    if named := [one for one in meanings if one in names]:
        return named
    verbs = (find_command(noun, one) for noun in NOUNS for one in meanings)
    closest = get_close_matches(word, {*names, *others, *map(get_old_name, VERBS)}, 1)
    return (
        list(filter(None, verbs))
        or _find_containing(word)
        or [to_current_words(name, ())[0] for name in closest]
    )
