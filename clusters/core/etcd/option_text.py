"""Find the options in text that was copied from a file or a command line.

Such a fragment is rarely a valid document of its format, so one notation covers them
all. That works because no option's value has a quote, a `#` or a backslash.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.errors import field_error
from clusters.core.etcd.flag_releases import FEATURE_GATES
from clusters.core.etcd.option_input import (
    SECTIONS,
    is_flag,
    is_switch,
    nested_name,
    option_name,
    takes_list,
    unwrap,
)
from clusters.core.etcd.options import ALL_OPTIONS
from clusters.core.etcd.other_flags import PACKAGE_LEVEL
from clusters.core.text import say

MAX_TEXT_LENGTH = 20_000

# Comments, Markdown fences, YAML's document markers, and INI sections
_SKIPPED = re.compile(r"(#|;|//|```|~~~).*|---|\.\.\.|\[[A-Za-z]+\]")
# The lines of a systemd unit that hold no options
_UNIT_SETTING = re.compile(
    r"(After|Alias|Before|Conflicts|Description|Documentation|Group|Nice|NotifyAccess|"
    r"NoNewPrivileges|OOMScoreAdjust|PermissionsStartOnly|Requires|Type|User|Wants|"
    r"Exec(StartPre|StartPost|Reload|Stop|StopPost)|(Required|Wanted)By|"
    r"(Runtime|State|Working)Directory|(CPU|IO|Kill|Limit|Private|Protect|Restart|"
    r"Standard|StartLimit|Syslog|Timeout)[A-Za-z]*) ?=.*"
)
_REFERENCE = re.compile(r"\b(valueFrom|envFrom|env_file|EnvironmentFile) ?[:=]")
_OTHER_PROGRAM = re.compile(r"\b(apiServer|controllerManager|scheduler):(?!\d)")
_PACKAGE_LEVEL = re.compile(PACKAGE_LEVEL)
# What stands before options in scripts, units, Dockerfiles and manifests
_LEAD_IN = re.compile(
    r"(?:[\[\]{}, ]|(?:Environment|ExecStart) ?=|"
    r"(?:ETCD|DAEMON)_(?:EXTRA_)?(?:ARGS|FLAGS|OPTS|OPTIONS)[=:]|"
    r"(?:etcd|local):$|"
    r"(?:args|command|env|environment|extraArgs|options):(?: [>|]-?)?|"
    r"(?:[-$]|-e|--env|ENV|exec|export)(?=[ ,]|$))*"
)
_PROGRAM = re.compile(r"(?:[\w./-]*/)?etcd")
_NEXT_NAME = re.compile(r"[ ,;{](?:(?:-e|--env|export) )?(?=([\w-]+)( ?=|: ?)?)")
_PAIR = re.compile(r"([\w.-]+)(?: ?(=|:(?!//))|[ ,]|$) ?(.*)")
# An item of `env` in a pod manifest, or of kubeadm's `extraArgs`
_NAME_AND_VALUE = re.compile(r"^name: ([\w-]+)\nvalue:", re.MULTILINE)
_ADDRESS_KEYS = ("address", "address:", "address=", "address =")
_LISTS_OF_PAIRS = (FEATURE_GATES, "log_package_levels", "initial_cluster")


@dataclass
class _Entry:
    """A name, the sign after it, and the parts of its value on one or more lines."""

    name: str
    sign: str
    parts: list[str]

    def is_continued_by(self, pair: re.Match[str] | None) -> bool:
        needs_value = not (self.parts or self.sign or is_switch(self.name))
        if needs_value and pair and not re.search("^--|=|: ", pair[0]):
            return True  # even one that is a flag's name too, such as `debug`
        if pair and self.name == "log_package_levels" and _PACKAGE_LEVEL.match(pair[0]):
            return True
        if pair and (is_flag(option_name(pair[1])) or pair[1].startswith("--")):
            return False
        if pair and pair[2] and (pair[2] == ":" or self.name not in _LISTS_OF_PAIRS):
            return False
        return takes_list(self.name) or not (self.parts or self.sign == "=")

    def get_value(self) -> str:
        is_single = self.name in ALL_OPTIONS and not takes_list(self.name)
        if is_single and self.sign == ":" and not self.parts:
            text = say(
                "{name} is blank. Give it a value, or leave it out.", name=self.name
            )
            raise field_error("option", "value_blank", text)
        if self.parts or self.sign:
            return ",".join(self.parts)
        if is_switch(self.name):
            return "true"
        text = say("Write KEY=VALUE instead of {words}.", words=self.name[:60])
        raise field_error("option", "not_a_pair", text)


def split_options(text: str) -> list[tuple[str, str]]:
    """Return each name with its unparsed value; raise SpecError if one has none."""
    if len(text) > MAX_TEXT_LENGTH:
        why = say("Use at most {most} characters.", most=MAX_TEXT_LENGTH)
        raise field_error("option", "option_invalid", why)
    pieces = "\n".join(each for line in text.splitlines() for each in _split_line(line))
    entries: list[_Entry] = []
    section = ""
    for piece in filter(None, _NAME_AND_VALUE.sub(r"\1:", pieces).splitlines()):
        pair = _PAIR.fullmatch(piece)
        key, sign, value = pair.groups("") if pair else piece.partition("=")
        if entries and entries[-1].is_continued_by(pair):
            entries[-1].parts.append(piece)
        elif (
            name := option_name(key.lstrip("-").replace("-", "_"))
        ) in SECTIONS and not value:
            section = name
        elif not _PROGRAM.fullmatch(piece):
            name = nested_name(section, name) if section and sign == ":" else name
            has_value = value and not (sign == ":" and re.fullmatch("[>|]-?", value))
            entries.append(_Entry(name, sign, [value] if has_value else []))
    return [(entry.name, entry.get_value()) for entry in entries]


def _split_line(line: str) -> Iterator[str]:
    """Yield a line's options and list items, without the syntax around them."""
    line, start = unwrap(line), 0
    if _SKIPPED.fullmatch(line) or _UNIT_SETTING.fullmatch(line):
        return
    _require_etcd_values(line)
    for found in _NEXT_NAME.finditer(line):
        if found[2] == ":" and line.endswith(_ADDRESS_KEYS, 0, found.start()):
            continue  # as in `proxy:4317`
        if _PACKAGE_LEVEL.match(line, found.end()):
            continue  # a package may have a flag's name, as in `discovery=INFO`
        name = option_name(found[1])
        is_key = is_flag(name) or name in SECTIONS or found[1].startswith("ETCD_")
        is_marked = found[2] or found[1].startswith("-")
        if (is_key and is_marked) or found[1].startswith("--") or found[2] == ": ":
            yield _trim(line[start : found.start()])
            start = found.end()
    yield _trim(line[start:])


def _require_etcd_values(line: str) -> None:
    if found := _REFERENCE.search(line):
        text = say(
            "{key} refers to values that are not in this text. Replace it with them.",
            key=found[1],
        )
        raise field_error("option", "option_invalid", text)
    if found := _OTHER_PROGRAM.search(line):
        text = say(
            "{key} configures another program. Paste only the extraArgs of etcd.",
            key=found[1],
        )
        raise field_error("option", "option_invalid", text)


def _trim(piece: str) -> str:
    """Keep a value that is all punctuation: an empty one would remove the option."""
    piece = _LEAD_IN.sub("", piece, count=1).rstrip()
    trimmed = piece.rstrip(" ,;[]{}")
    return piece if trimmed.endswith("=") or "{{" in piece else trimmed
