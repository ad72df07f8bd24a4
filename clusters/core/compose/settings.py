"""Parser for the etcd settings in a service's environment and command line."""

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.shell import SHELLS, read_script, runs_etcd, without_wrappers
from clusters.core.compose.variables import interpolate
from clusters.core.etcd.flag_releases import FEATURE_GATES
from clusters.core.etcd.option_input import describe_repeated, option_name, option_value
from clusters.core.etcd.options import ALL_OPTIONS
from clusters.core.text import NOTHING, quote, say

PREFIX = "ETCD_"
# Secret values are masked: they are not needed, and parsed values are displayed.
SECRET = re.compile(r"pass|pwd|secret|credential|private|api_?key", re.IGNORECASE)
HIDDEN = "…"
# The one secret that is imported. It is kept apart from the displayed values.
ROOT_PASSWORD = "ETCD_ROOT_PASSWORD"  # noqa: S105 (the name of a variable)

# Boolean flags, which take no argument: `--pre-vote` alone means true.
_SWITCHES = frozenset(
    {
        "auto_tls",
        "client_cert_auth",
        "debug",
        "discovery_insecure_skip_tls_verify",
        "discovery_insecure_transport",
        "enable_grpc_gateway",
        "enable_pprof",
        "enable_v2",
        "force_new_cluster",
        "peer_auto_tls",
        "peer_client_cert_auth",
        "peer_skip_client_san_verification",
        "pre_vote",
        "socket_reuse_address",
        "socket_reuse_port",
        "strict_reconfig_check",
        "unsafe_no_fsync",
    }
)
_VARIABLE = re.compile(r"\$\{?([A-Za-z_][A-Za-z0-9_]*)")
# These may contain unset variables, such as a placeholder for the token.
_MAY_BE_UNSET = frozenset({"discovery", "discovery_token"})

_MAX_WORDS = 500


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdSettings:
    """The settings of one etcd, keyed by flag name with underscores.

    `by_environment` names those set as `ETCD_*` variables, and `other_variables` belong
    to other programs. `program` is the executable, or "" for the image's default.
    `root_password` is as written, with any variables.
    """

    values: Mapping[str, str] = field(default_factory=dict)
    by_environment: frozenset[str] = frozenset()
    other_variables: Mapping[str, str] = field(default_factory=dict)
    program: str = ""
    root_password: str = field(default="", repr=False)

    def get(self, name: str, default: str = "") -> str:
        return self.values.get(name) or default


class SettingsReader:
    """Reads the environment and the command of one service."""

    def __init__(self, service: str, notes: ImportNotes) -> None:
        self.service = service
        self.notes = notes
        # Unset variables in the command, with the error message that the file gives.
        self._unset: dict[str, str] = {}
        # Variables that a shell script sets for etcd.
        self._exported: dict[str, str] = {}
        self._root_password = ""

    def read(self, body: Mapping[str, object]) -> EtcdSettings:
        environment: dict[str, str] = {}
        for name, value in self._environment(body.get("environment")):
            if name.startswith(PREFIX):
                self._check_repeat("environment", environment, name, value)
            environment[name] = value
        program, flags = self._command(body)
        environment |= self._exported
        from_environment = {
            name.removeprefix(PREFIX).lower(): value
            for name, value in environment.items()
            if name.startswith(PREFIX)
        }
        for name in sorted({*from_environment} & {*flags}):
            text = say(
                "The environment variable and the flag --{flag} are both set, which "
                "etcd does not accept. The flag is used.",
                flag=name.replace("_", "-"),
            )
            self.notes.note_changed(self.service, "command", text)
        return EtcdSettings(
            values={**from_environment, **flags},
            by_environment=frozenset(from_environment) - frozenset(flags),
            other_variables={
                name: value
                for name, value in environment.items()
                if not name.startswith(PREFIX)
            },
            program=program,
            root_password=self._root_password,
        )

    def _environment(self, written: object) -> Iterator[tuple[str, str]]:
        for name, value in self._variables(written):
            if name == ROOT_PASSWORD:  # without a value, it comes from the .env
                self._root_password = f"${{{name}}}" if value is None else value
            if SECRET.search(name):
                yield name, HIDDEN if value != "" else ""
                continue
            if value is None:
                if name.startswith(PREFIX):
                    self.notes.note_missing(self.service, "environment", name)
                yield name, ""
                continue
            may_be_unset = not name.startswith(PREFIX) or (
                name.removeprefix(PREFIX).lower() in _MAY_BE_UNSET
            )
            location = (self.service, f"environment: {name}")
            yield (
                name,
                note_variables(self.notes, location, value, may_be_unset=may_be_unset),
            )

    def _variables(self, written: object) -> Iterator[tuple[str, str | None]]:
        match written:
            case None:
                return
            case Mapping():
                for name, value in written.items():
                    yield str(name), None if value is None else format_scalar(value)
            case list():
                for item in written:
                    name, given, value = str(item).partition("=")
                    if not given and (isinstance(item, Mapping) or ":" in name):
                        yield from self._colon_entry(item)
                    else:
                        yield name, value if given else None
            case _:
                self._reject_invalid("environment", written)

    def _colon_entry(self, item: object) -> Iterator[tuple[str, str]]:
        """Reject `- NAME: value`, which mixes list and mapping syntax, but parse it."""
        pairs = item.items() if isinstance(item, Mapping) else [str(item).split(":", 1)]
        for name, value in pairs:
            text = say(
                "In a list, write {name}={value}: with a colon, Docker reads the "
                "whole text as the name.",
                name=quote(str(name).strip(), 80),
                value=HIDDEN
                if SECRET.search(str(name))
                else quote_value(str(value).strip()),
            )
            self.notes.reject(self.service, "environment", "compose_invalid", text)
            yield str(name).strip(), format_scalar(value).strip()

    def _command(self, body: Mapping[str, object]) -> tuple[str, dict[str, str]]:
        words = [
            *self._words("entrypoint", body.get("entrypoint")),
            *self._words("command", body.get("command")),
        ]
        words = without_wrappers(words)
        if not words or words[0].startswith("-"):
            return "", self._flags(words)
        if runs_etcd(words[0]):
            return "etcd", self._flags(words[1:])
        program = words[0].rpartition("/")[2]
        return self._shell(words[1:]) if program in SHELLS else (program, {})

    def _shell(self, words: Sequence[str]) -> tuple[str, dict[str, str]]:
        script = read_script(words, self._unset)
        if script is None:
            return "sh", {}
        if script.preparations:
            text = say(
                "etcd is started directly. These commands of the shell script are not "
                "run: {names}.",
                names=quote_value(script.preparations),
            )
            self.notes.note_changed(self.service, "command", text)
        for name, value in script.environment.items():
            self._require_variables(name.removeprefix(PREFIX).lower(), value)
            if name == ROOT_PASSWORD:
                self._root_password = value
            self._exported[name] = HIDDEN if SECRET.search(name) else value
        return "etcd", self._flags(script.arguments)

    def _words(self, key: str, written: object) -> list[str]:
        match written:
            case None:
                return []
            case str():
                return self._split(key, self._word(key, written))
            case list():
                return [self._word(key, format_scalar(word)) for word in written]
            case _:
                self._reject_invalid(key, written)
                return []

    def _word(self, key: str, written: str) -> str:
        """Interpolate a command word and record its unset variables.

        Whether they are errors depends on the flag, so `_flags` decides that.
        """
        filled = interpolate(written)
        self._unset |= dict.fromkeys(filled.missing, "") | dict(filled.error_messages)
        return note_variables(
            self.notes, (self.service, key), written, may_be_unset=True
        )

    def _split(self, key: str, line: str) -> list[str]:
        try:
            return shlex.split(line)
        except ValueError:
            self._reject_invalid(key, line)
            return []

    def _flags(self, words: Sequence[str]) -> dict[str, str]:
        flags: dict[str, str] = {}
        if len(words) > _MAX_WORDS:
            self._reject_invalid("command", f"{len(words)} words")
            return flags
        rest = list(words)
        while rest:
            word = rest.pop(0)
            if not word.startswith("-"):
                self.notes.ignore_value(self.service, "command", word)
                continue
            name, given, value = word.lstrip("-").partition("=")
            name = name.replace("-", "_")
            if not given:
                takes_next = name not in _SWITCHES and rest and rest[0][:1] != "-"
                value = rest.pop(0) if takes_next else "true"
            self._require_variables(name, value)
            if name == FEATURE_GATES and name in flags:  # etcd merges them
                value = f"{flags[name]},{value}"
            self._check_repeat("command", flags, name, value)
            flags[name] = HIDDEN if SECRET.search(name) else value
        return flags

    def _check_repeat(
        self, key: str, earlier: Mapping[str, str], written: str, value: str
    ) -> None:
        """Report an option's second value, which Docker and etcd use."""
        name = option_name(written) if written in earlier else ""
        if name in ALL_OPTIONS and option_value(name, earlier[written]) != option_value(
            name, value
        ):
            note_repeated(self.notes, (self.service, key), name, value)

    def _require_variables(self, name: str, value: str) -> None:
        if name in _MAY_BE_UNSET:
            return
        named = {*_VARIABLE.findall(value)}
        for variable in sorted(each for each in named if each in self._unset):
            error_message = self._unset[variable]
            note_missing_variable(
                self.notes, (self.service, "command"), variable, error_message
            )

    def _reject_invalid(self, key: str, written: object) -> None:
        text = say("“{value}” is not valid here.", value=quote_value(written))
        self.notes.reject(self.service, key, "compose_invalid", text)


def note_repeated(
    notes: ImportNotes, location: tuple[str, str], name: str, used: object
) -> None:
    text = say(
        "{reason} “{value}” is used.",
        reason=describe_repeated(name),
        value=quote_value(format_scalar(used)),
    )
    notes.warn(*location, text)


def note_variables(
    notes: ImportNotes,
    location: tuple[str, str],
    written: str,
    *,
    may_be_unset: bool = False,
) -> str:
    """Interpolate a value, noting the defaults used and any unset variables."""
    filled = interpolate(written)
    if filled.is_invalid:
        text = say("“{value}” is not valid here.", value=quote(written, 80))
        notes.reject(*location, "compose_invalid", text)
    for name, default in filled.defaults:
        text = say(
            "{name} is “{value}”, the default in the file.",
            name=name,
            value=quote(default, 80),
        )
        notes.note_changed(*location, text)
    error_messages = dict(filled.error_messages)
    for name in () if may_be_unset else filled.missing:
        note_missing_variable(notes, location, name, error_messages.get(name, ""))
    return filled.text


def note_missing_variable(
    notes: ImportNotes, location: tuple[str, str], name: str, error_message: str = ""
) -> None:
    """Report an unset variable, with the message from `${NAME:?message}`."""
    hint = (
        say("The file says: {words}", words=quote(error_message, 200))
        if error_message
        else NOTHING
    )
    notes.note_missing(*location, name, hint)


def format_scalar(value: object) -> str:
    """Format a scalar as Compose passes it to a container."""
    if isinstance(value, bool):
        return str(value).lower()
    return str(value)
