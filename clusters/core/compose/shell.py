"""Parser for `sh -c` scripts whose etcd settings are known without running them."""

import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import dropwhile, takewhile

SHELLS = frozenset({"sh", "bash", "ash", "dash", "zsh"})
# Commands that cannot change etcd's flags or environment.
_PREPARATIONS = frozenset(
    {"cd", "chmod", "chown", "echo", "mkdir", "rm", "set", "sleep", "ulimit", "umask"}
)
_BITNAMI_SETUP, _BITNAMI_ENTRYPOINT = "/etcd/setup.sh", "/etcd/entrypoint.sh"
_WRAPPERS = frozenset({"exec", "--", "tini", "dumb-init"})
_TOKEN = re.compile(
    r"""(?P<blank>[ \t]+|\#[^\n]*|2>&1)
    |(?P<separator>&&|[;\n])
    |(?P<word>(?:[^\s;&|<>()'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*+")++)""",
    re.VERBOSE,
)
_ASSIGNMENT = re.compile(r"[A-Za-z_]\w*=", re.ASCII)
_EXPANSION = re.compile(r"`|\$\{?(\w*)")
_COMMAND_OPTION = re.compile(r"-[a-z]{0,8}c[a-z]{0,8}")
# etcd in the position of a command, not as a host name, user or folder.
_START = re.compile(
    r"""(?:^|[;&|(]|\s-[a-z]{0,4}c\s|\b(?:exec|then|else|do|nohup)\s)[ \t"']{0,80}
    (?:[\w./-]{0,200}/)?etcd(?=[ \t]*(?:$|[;&|>"'$\\])|\s+-(?!-version))
    |/etcd/run\.sh""",
    re.VERBOSE | re.MULTILINE,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Script:
    """The etcd arguments and environment of a script, and the commands run before."""

    arguments: Sequence[str]
    environment: Mapping[str, str]
    preparations: Sequence[str]


def runs_etcd(word: str) -> bool:
    """Return whether a command's first word is etcd or Bitnami's run script."""
    return word.rpartition("/")[2] == "etcd" or word.endswith("/etcd/run.sh")


def starts_etcd(script: str) -> bool:
    """Return whether a script appears to start etcd, even if it cannot be parsed."""
    return _START.search(script) is not None


def without_wrappers(words: Sequence[str]) -> list[str]:
    """Strip leading wrappers such as `exec` and `tini` from a command."""
    return list(dropwhile(_is_wrapper, words))


def read_script(words: Sequence[str], unset: Collection[str]) -> Script | None:
    """Read the arguments of a shell; None unless they only prepare and start etcd.

    `unset` are Compose variables without a value, which are reported elsewhere.
    """
    match words:
        case [*_, option, text] if _COMMAND_OPTION.fullmatch(option):
            commands = _commands(text)
        case _:
            commands = [list(words)]
    if not commands:
        return None
    *before, last = commands
    last = list(dropwhile(lambda word: word in {"exec", "env"}, last))
    inline = list(takewhile(_ASSIGNMENT.match, last))
    start = without_wrappers(last[len(inline) :])
    exported = [word for c in before if c[0] == "export" for word in c[1:]]
    programs = [command[0] for command in before if command[0] != "export"]
    is_readable = (
        bool(start)
        and runs_etcd(start[0])
        and all(map(_is_preparation, programs))
        and all(map(_ASSIGNMENT.match, exported))
        and all(n in unset for w in (*exported, *last) for n in _EXPANSION.findall(w))
    )
    if not is_readable:
        return None
    environment = dict(word.split("=", 1) for word in (*exported, *inline))
    return Script(arguments=start[1:], environment=environment, preparations=programs)


def _commands(script: str) -> list[list[str]]:
    """Split a script into commands; empty if it has pipes, redirects, jobs or
    subshells.
    """
    script = script.replace("\\\n", "")
    commands: list[list[str]] = [[]]
    position = 0
    while position < len(script):
        token = _TOKEN.match(script, position)
        if token is None:
            return []
        if token["separator"]:
            commands.append([])
        elif token["word"]:
            commands[-1] += shlex.split(token["word"])
        position = token.end()
    return [command for command in commands if command]


def _is_wrapper(word: str) -> bool:
    return word.rpartition("/")[2] in _WRAPPERS or word.endswith(_BITNAMI_ENTRYPOINT)


def _is_preparation(word: str) -> bool:
    return word.rpartition("/")[2] in _PREPARATIONS or word.endswith(_BITNAMI_SETUP)
