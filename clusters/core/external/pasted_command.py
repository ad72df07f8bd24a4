"""Reads the connection settings from an etcdctl command as runbooks have it.

Nothing is run and no file is opened: paths are returned for the user to act on.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice

from clusters.core.errors import Problem, SpecError
from clusters.core.external import etcdctl_flags as flags
from clusters.core.external.shell_words import (
    UNCLOSED_QUOTE,
    as_written,
    clean_text,
    expand_braces,
    gaps,
    split_commands,
)
from clusters.core.text import Text, say

MAX_LENGTH = 10_000
_MAX_NESTING = 3
_MAX_COMMANDS = 200
_MAX_SCRIPT_LENGTH = 2 * MAX_LENGTH
_SETTING_OF_FLAG = {flag: name for name, own in flags.FLAGS.items() for flag in own}
_PROGRAM = re.compile(r"(?:.*/)?(?:[\w-]+\.)?etcdctl[\d.-]*(?:\.exe|\.sh)?")
_ASSIGNMENT = re.compile(r"(?:--env=)?([A-Za-z_]\w*)=(.*)", re.DOTALL | re.ASCII)
_DECLARATIONS = frozenset({"export", "declare", "readonly", "local"})
_REMOTE_RUNNERS = frozenset(
    {"kubectl", "k", "oc", "docker", "docker-compose", "podman", "crictl", "nerdctl"}
    | {"ssh"}
)
_PROMPT = re.compile(
    r"^[ \t]*(?:```\w*$|\[[^\]\n]{1,80}\][$#] |[\w.-]{1,60}@[^\s$#]{1,200}[$#] "
    r"|[\w.-]{1,20}[$#] |[$%\u276f] )",
    re.MULTILINE,
)
_ROOT_PROMPT = re.compile(r"^[ \t]*# ", re.MULTILINE)
_LOOPBACK = re.compile(r"(?:\w+://)?\[?(?:127\.|localhost\b|::1\])")


@dataclass(frozen=True, kw_only=True, slots=True)
class PastedCommand:
    """The settings in a pasted command.

    `paths` are the files that it names, and `notes` what the user must know or add,
    both by the name of the connection's field.
    """

    endpoints: tuple[str, ...] = ()
    user: str = ""
    password: str = field(default="", repr=False)
    paths: Mapping[str, str] = field(default_factory=dict)
    notes: tuple[Problem, ...] = ()


@dataclass(frozen=True, slots=True)
class _Call:
    """One call of etcdctl. `is_remote` if it runs in a container or over SSH."""

    settings: Mapping[str, str]
    is_remote: bool = False
    has_unclosed_quote: bool = False


def parse_pasted_command(pasted: str) -> PastedCommand:
    """Return the settings of the first etcdctl call that has any, or raise SpecError.

    Errors never repeat the text, which may contain a password.
    """
    if len(pasted) > MAX_LENGTH:
        text = say("Paste at most {most} characters.", most=MAX_LENGTH)
        raise _error("command_too_long", text)
    script = _PROMPT.sub("", clean_text(pasted).strip().strip("`"))
    # `#` starts a comment, unless that leaves no command: then it is root's prompt.
    call = _choose_call(script) or _choose_call(_ROOT_PROMPT.sub("", script))
    if call is None:
        text = say("This text has no etcdctl command and no ETCDCTL_ variables.")
        raise _error("command_not_etcdctl", text)
    if call.has_unclosed_quote:
        text = say("A quote in the command is not closed. Paste the whole command.")
        raise _error("command_incomplete", text)
    return _describe(call)


def _error(code: str, text: Text) -> SpecError:
    return SpecError([Problem(field="command", code=code, text=text)])


def _choose_call(script: str) -> _Call | None:
    variables: dict[str, str] = {}
    calls = list(_find_calls(script, variables, _MAX_NESTING))
    if exported := flags.read_variables(variables):
        is_unclosed = any(UNCLOSED_QUOTE in value for value in exported.values())
        calls.append(_Call(exported, has_unclosed_quote=is_unclosed))
    return next((call for call in calls if call.settings), next(iter(calls), None))


def _find_calls(script: str, variables: dict[str, str], depth: int) -> Iterator[_Call]:
    """Yield the calls in a script, and record its assignments in `variables`."""
    for words in islice(split_commands(script, variables), _MAX_COMMANDS):
        if words[0] in _DECLARATIONS or all(map(_ASSIGNMENT.fullmatch, words)):
            variables.update(_assignments(words))
        elif call := _read_call(words, variables, depth):
            yield call


def _read_call(
    words: Sequence[str], variables: Mapping[str, str], depth: int
) -> _Call | None:
    """Find etcdctl behind any wrappers, also in a quoted script such as `sh -c`'s."""
    start = next((i for i, word in enumerate(words) if _is_program(word)), None)
    if start is None and words[0].partition("=")[0] in _SETTING_OF_FLAG:
        start = -1  # only the flags were pasted
    wrappers = words if start is None else words[: max(start, 0)]
    environment = {**variables, **_assignments(wrappers)}
    is_remote = any(word.rpartition("/")[2] in _REMOTE_RUNNERS for word in wrappers)
    is_unclosed = any(UNCLOSED_QUOTE in word for word in words)
    if start is not None:
        given = _read_flags(words[start + 1 :])
        return _Call(flags.read_variables(environment) | given, is_remote, is_unclosed)
    script = next((w for w in words if "etcdctl " in w), "")[:_MAX_SCRIPT_LENGTH]
    if not script or not depth:
        return _Call({}, has_unclosed_quote=True) if _is_cut_off(words) else None
    if words[0] == "alias":
        script = script.partition("=")[2]
    calls = list(_find_calls(script + _rest(words, script), environment, depth - 1))
    inner = next((call for call in calls if call.settings), next(iter(calls), None))
    return inner and _Call(
        inner.settings, is_remote or inner.is_remote, inner.has_unclosed_quote
    )


def _rest(words: Sequence[str], script: str) -> str:
    """Return the arguments after `$ETCDCTL`, a variable that holds the command."""
    if words[0] != script:
        return ""
    return "".join(" '" + word.replace("'", "'\\''") + "'" for word in words[1:])


def _is_cut_off(words: Sequence[str]) -> bool:
    return any(word.endswith(f"{UNCLOSED_QUOTE}etcdctl") for word in words)


def _is_program(word: str) -> bool:
    if " " in word or "=" in word:
        return False
    return bool(_PROGRAM.fullmatch(word)) or as_written(word) == "$ETCDCTL"


def _assignments(words: Sequence[str]) -> dict[str, str]:
    return {m[1]: m[2] for m in map(_ASSIGNMENT.fullmatch, words) if m}


def _read_flags(arguments: Sequence[str]) -> dict[str, str]:
    """Return the connection settings among etcdctl's arguments."""
    settings: dict[str, str] = {}
    # A variable may hold several flags.
    rest = [part for word in arguments for part in _split_flags(word)]
    while rest:
        flag, equals, value = rest.pop(0).partition("=")
        if flag == "--" and not any(map(_is_program, rest)):
            break
        setting = _SETTING_OF_FLAG.get(flag) or _SETTING_OF_FLAG.get(f"-{flag}")
        if setting == "skip_verify":
            settings[setting] = value if equals else "true"
        elif setting:
            value = value if equals or not rest else rest.pop(0)
            earlier = settings.get(setting) if setting == "endpoints" else ""
            settings[setting] = f"{earlier},{value}" if earlier else value
    return settings


def _split_flags(word: str) -> list[str]:
    is_login = word.startswith(("--user", "--password"))  # passwords may have spaces
    has_several = word.startswith("--") and " --" in word and not is_login
    return word.split() if has_several else [word]


def _describe(call: _Call) -> PastedCommand:
    settings = call.settings
    user, password = flags.split_login(
        settings.get("user", ""), settings.get("password", "")
    )
    values = {**settings, "user": user, "password": password}
    written = as_written(settings.get("endpoints", ""))
    endpoints = flags.split_endpoints(expand_braces(written))
    notes = [*flags.unsupported_flags(settings), *_gap_notes(values)]
    if not endpoints and not settings.get("discovery_srv"):
        endpoints = (flags.DEFAULT_ENDPOINT,)
        text = say("The command names no endpoint, so this is etcdctl's default.")
        notes.append(Problem(field="endpoints", code="default_endpoint", text=text))
    if call.is_remote and any(map(_LOOPBACK.match, endpoints)):
        text = say(
            "The command runs in a container or on another machine, but the panel "
            "connects from its own. Replace the loopback address with one that the "
            "panel can reach, or use an SSH tunnel."
        )
        notes.append(Problem(field="endpoints", code="remote_loopback", text=text))
    return PastedCommand(
        endpoints=endpoints,
        user="" if gaps(user) else user,
        password="" if gaps(password) else password,
        paths={n: as_written(values[n]) for n in flags.FILE_SETTINGS if values.get(n)},
        notes=tuple(notes),
    )


def _gap_notes(values: Mapping[str, str]) -> Iterator[Problem]:
    for name in ("endpoints", *flags.FILE_SETTINGS, "user", "password"):
        found = list(dict.fromkeys(gaps(values.get(name, ""))))
        if name == "password" and found != [as_written(values[name])]:
            found = ["$…"] if found else []  # may be a part of the password itself
        if found:
            text = say(
                "The command uses {names}, whose value the panel cannot know. Fill "
                "it in.",
                names=", ".join(found)[:200],
            )
            yield Problem(field=name, code="variable_unknown", text=text)
