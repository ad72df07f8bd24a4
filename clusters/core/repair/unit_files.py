"""Read a service's files by the rules of systemd.syntax(7) and systemd.exec(5)."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

# Stands for a part of a value that only running the service would show.
UNKNOWN = "\0"
# Stands for the content of a program, or of a very large file.
BINARY = "\x7fELF"
# NAME=VALUE in an environment file. Quotes count only at the start of the value.
ASSIGNMENT = re.compile(
    r"""^[ \t]*(?:export[ ]+)?(?P<name>\w+)[ \t]*=
    (?P<quoted>(?:[ \t]*(?:'[^']*'|"(?:\\[\s\S]|[^"\\])*"))*)
    (?P<rest>(?:\\[\s\S]|[^\\\n])*)\n?""",
    re.MULTILINE | re.VERBOSE,
)
# A backslash at the end of a line, and the comments after it
_CONTINUATION = r"\\\r?\n(?:[ \t]*[#;].*\n)*"
_LINE = re.compile(
    r"^[ \t]*(?:\[(?P<section>.+)\]"
    rf"|(?P<key>\w+)[ \t]*=(?P<value>(?:.*{_CONTINUATION})*.*))",
    re.MULTILINE,
)
_QUOTED = r""""((?:\\.|[^"\\])*)"|'([^']*)'"""
_ESCAPES = {"s": " ", "t": "\t", "n": "\n", **{one: one for one in "\\\"' "}}
_SPECIFIERS = {"%": "%", "S": "/var/lib", "E": "/etc", "t": "/run", "L": "/var/log"}
# Variables that systemd may set by itself
_PROVIDED = (
    *("HOME", "LOGNAME", "USER", "INVOCATION_ID", "CREDENTIALS_DIRECTORY"),
    *(f"{kind}_DIRECTORY" for kind in ("CACHE", "CONFIGURATION", "LOGS", "RUNTIME")),
)


@dataclass
class Files:
    """A machine's files. `fetch` returns those that match paths, which may have `*`."""

    fetch: Callable[[Sequence[str]], Mapping[str, str]]
    asked: set[str] = field(default_factory=set)
    texts: dict[str, str] = field(default_factory=dict)

    def match(self, *patterns: str) -> dict[str, str]:
        """Return the files in the order of the patterns."""
        if new := [one for one in patterns if one not in self.asked]:
            self.texts |= self.fetch([one for one in new if UNKNOWN not in one])
            self.asked.update(new)
        return {
            path: self.texts[path]
            for pattern in patterns
            for path in sorted(self.texts)
            if re.fullmatch(re.escape(pattern).replace(r"\*", "[^/]*"), path)
        }

    def get(self, path: str) -> str | None:
        return self.match(path).get(path)


class Directive(NamedTuple):
    """A setting of the [Service] section, and its match in the file's text."""

    path: str
    line: re.Match[str]


class Unit:
    """A service as systemd would load it now.

    `properties` has its own, the manager's, and the machine's Hostname.
    """

    def __init__(self, properties: Mapping[str, str], files: Files) -> None:
        self.name, self.properties, self.files = properties["Id"], properties, files
        self.directives: dict[str, list[Directive]] = {}
        self.path, self.is_masked = "", False
        for path, text in self._find_files().items():
            section = ""
            for line in _LINE.finditer(text):
                section = line["section"] or section
                if section == "Service" and (key := line["key"]):
                    found = [*self.directives.get(key, []), Directive(path, line)]
                    self.directives[key] = found if line["value"].strip() else []

    def list_values(self, key: str) -> list[str]:
        lines = (one.line["value"] for one in self.directives.get(key, ()))
        joined = (re.sub(_CONTINUATION, " ", one).strip() for one in lines)
        return list(map(self._expand_specifiers, joined))

    def get(self, key: str) -> str:
        return ["", *self.list_values(key)][-1]

    def list_words(self, key: str) -> list[str]:
        return split_words(" ".join(self.list_values(key)))

    def may_generate(self, path: str) -> bool:
        """Return whether the next start may write this file anew."""
        is_named = path in " ".join(self.list_values("ExecStartPre"))
        return is_named or UNKNOWN in path or path.startswith(("/run/", "/var/run/"))

    def read_variable_files(self) -> dict[str, str | None]:
        """Return them in their order, with None for a missing one that matters."""
        found: dict[str, str | None] = {}
        for value in self.list_values("EnvironmentFile"):
            path = value.removeprefix("-")
            is_ignored = value.startswith("-") and not self.may_generate(path)
            missing = {} if is_ignored else {path: None}
            found |= self.files.match(path) or missing
        return found

    def read_environment(self) -> dict[str, str]:
        """Return the variables. Of their sources, each overrides those before it."""
        # systemctl prints a value with special characters as $'…'.
        manager = re.sub(
            r"\$'(\\.|[^'])*'", UNKNOWN, self.properties["ManagerEnvironment"]
        )
        unknown = (*_PROVIDED, *self.list_words("PassEnvironment"))
        words = [*manager.split(), *(f"{name}={UNKNOWN}" for name in unknown)]
        if folders := self.list_words("StateDirectory"):
            words.append(f"STATE_DIRECTORY=/var/lib/{':/var/lib/'.join(folders)}")
        if user := self.get("User"):
            words.append(f"USER={user}")
        words += self.list_words("Environment")
        found = dict(word.partition("=")[::2] for word in words)
        for text in self.read_variable_files().values():
            found.update(_parse_variables(text or ""))
        unset = set(self.list_words("UnsetEnvironment"))
        return {k: v for k, v in found.items() if unset.isdisjoint((k, f"{k}={v}"))}

    def read_command(self, variables: Mapping[str, str]) -> list[str]:
        """The prefix @ makes the next word argv[0], and : turns variables off."""
        program, *words = self.list_words("ExecStart") or [""]
        command = [program.lstrip("@-:+!")]
        prefix = program.removesuffix(command[0])
        for word in words[1:] if "@" in prefix else words:
            if ":" in prefix:
                command.append(word)
            elif re.match(r"\$[^{$]", word):  # only $NAME is split into words
                command += split_words(variables.get(word[1:], ""))
            else:
                values = {"$": "$"} | {f"{{{k}}}": v for k, v in variables.items()}
                command.append(_substitute(r"\$(\$|\{\w+\})", values, word, ""))
        return command

    def _find_files(self) -> dict[str, str]:
        """Return the unit's file, also behind a mask, and then its drop-ins."""
        names = dict.fromkeys((self.name, re.sub("@.*", "@.service", self.name)))
        folders = self.properties["UnitPath"].split()
        units = [f"{folder}/{name}" for name in names for folder in folders]
        drop_ins = [
            f"{folder}/{name}.d/*.conf"
            for group in (names, ["service"])
            for folder in folders
            for name in group
        ]
        drop_ins += self.properties[
            "DropInPaths"
        ].split()  # also of aliases and prefixes
        self.files.match(*units, *drop_ins)  # fetch them at once
        found = self.files.match(*units)
        self.is_masked = next(iter(found.values()), None) == ""
        self.path = next((path for path, text in found.items() if text), "")
        by_name: dict[str, str] = {}
        for path in self.files.match(*drop_ins):
            by_name.setdefault(path.rpartition("/")[2], path)
        paths = [self.path, *(by_name[name] for name in sorted(by_name))]
        return {path: self.files.texts[path] for path in paths if self.path}

    def _expand_specifiers(self, text: str) -> str:
        stem, host = self.name.removesuffix(".service"), self.properties["Hostname"]
        prefix, _, instance = stem.partition("@")
        own = {"n": self.name, "N": stem, "p": prefix, "i": instance, "H": host}
        own |= {"I": instance.replace("-", "/"), "l": host.partition(".")[0]}
        own["m"] = self.properties["MachineID"]
        return _substitute("%([A-Za-z%])", _SPECIFIERS | own, text, UNKNOWN)


def split_words(text: str) -> list[str]:
    def unquote(part: re.Match[str]) -> str:
        inner = part[0] if part.lastindex is None else part[part.lastindex]
        return _substitute(r"\\(.)", _ESCAPES, inner, UNKNOWN)

    words = re.finditer(rf"(?:{_QUOTED}|\\.|\S)+", text)
    return [re.sub(rf"{_QUOTED}|\\.", unquote, word[0]) for word in words]


def _substitute(pattern: str, values: Mapping[str, str], text: str, other: str) -> str:
    return re.sub(pattern, lambda found: values.get(found[1], other), text)


def _parse_variables(text: str) -> Iterator[tuple[str, str]]:
    """Unlike a shell, systemd knows no `export`, and no comment after a value."""
    for line in ASSIGNMENT.finditer(text):
        parts = re.findall(_QUOTED, line["quoted"], re.DOTALL)
        quoted = (re.sub(r'\\\n|\\([\\"`$])', r"\1", a) + b for a, b in parts)
        rest = re.sub(r"\\\n|\\(.)", r"\1", line["rest"].strip())
        if not line[0].lstrip().startswith("export "):
            yield line["name"], "".join(quoted) + rest
