"""Follow a command through `env`, `sh -c` and simple shell scripts to etcd."""

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from clusters.core.repair.unit_files import BINARY, UNKNOWN, Files

ETCD = re.compile(r"(.*/)?etcd([-_.]?v?\d[^/]*)?")
_SHELL = re.compile(r"(.*/)?(ba|da)?sh")
_SHEBANG = re.compile(r"#!.*\b(ba|da)?sh( -[eux]+)?\n")
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_WITHOUT_EFFECT = {"chmod", "chown", "echo", "mkdir", "sleep", "ulimit", "umask"}
# They run the command that follows their options.
_PREFIX = re.compile(r"(.*/)?(exec|env|nice|ionice)")
_SET_OPTION = re.compile(r"[-+]\w+|pipefail|allexport|errexit|nounset")
# A shell may set these by itself. Any other variable without a value is empty.
_PROVIDED = re.compile(
    r"0|BASH\w*|E?UID|HOST(NAME|TYPE)|(MACH|OS)TYPE|(OLD)?PWD|PPID|RANDOM|SHELL"
)
# $(…), `…`, ${…} or $NAME
_EXPANSION = r"\$\((?:[^()]|\([^()]*\))*\)|`[^`]*`|\$\{[^}]*\}|\$(?:\w+|[@*$?#!])"
# A piece of a word: quoted text, an escaped character, an expansion, or a character
_PART = rf"""'[^']*'|"(?:\\.|{_EXPANSION}|[^"\\])*+"|\\.|{_EXPANSION}|[^\s;&|<>()]"""
# Spaces and comments have no name. `other` is a pipe, a parenthesis, or the like.
_TOKEN = re.compile(
    r"[ \t]+|\\\n|#[^\n]*|[\d&]?>>? *(?P<target>[^\s;]+)|(?P<end>\n|;|&&)"
    rf"|(?P<word>(?:{_PART})+)|(?P<other>.)",
    re.DOTALL,
)
_LOG_TARGET = re.compile(r"^&|/dev/|log")
# While a word is expanded: where it is split, and what keeps it if it is empty.
_SPLIT, _QUOTE = "\1", "\2"
_MAX_SCRIPTS = 8


class _TraceEndError(Exception):
    """A script has run a program, or only running it would show what it does."""


class CommandTrace:
    """The process that a command ends in. `program` is empty unless that is etcd."""

    def __init__(
        self, variables: Mapping[str, str], folder: str, files: Files, hostname: str
    ) -> None:
        self.variables, self.folder, self.program = dict(variables), folder, ""
        self.arguments: Sequence[str] = ()
        self.scripts: list[str] = []
        self._files, self._hostname = files, hostname
        self._locals, self._exports_all = dict[str, str](), False

    def follow(self, command: Sequence[str]) -> None:
        with suppress(_TraceEndError):
            self._run(command)

    def _run(self, command: Sequence[str]) -> None:
        name, *rest = command or [UNKNOWN]
        if re.match(r"\w+=", name):
            self.variables.update([name.partition("=")[::2]])
            return self._run(rest)
        if _PREFIX.fullmatch(name):
            while name.endswith("nice") and rest and re.match(r"-|\d", rest[0]):
                del rest[0]
            while name.endswith("env") and rest[1:] and rest[0] == "-u":
                self.variables.pop(rest[1], None)
                del rest[:2]
            return self._run(rest)
        if _SHELL.fullmatch(name) and rest[1:] and re.fullmatch("-[eux]*c", rest[0]):
            return self._start_shell(name, rest[1], rest[3:])
        if _SHELL.fullmatch(name) and rest:
            return self._start_shell(name, self._read_script(rest[0]), rest[1:])
        return self._execute(name, rest)

    def _execute(self, name: str, arguments: Sequence[str]) -> None:
        folders = self.variables.get("PATH", _PATH).split(":")
        paths = (posixpath.join(one, name) for one in folders)
        found = self._files.match(*([self._locate(name)] if "/" in name else paths))
        path, text = next(iter(found.items()), (name, BINARY))
        if text == BINARY and ETCD.fullmatch(path):
            self.program, self.arguments = path, arguments
        elif shebang := _SHEBANG.match(script := self._read_script(path)):
            self._start_shell(shebang[0], script, arguments)

    def _locate(self, path: str) -> str:
        return posixpath.normpath(posixpath.join(self.folder, path))

    def _read_script(self, name: str) -> str:
        text = self._files.get(path := self._locate(name))
        if text is None or text == BINARY or len(self.scripts) == _MAX_SCRIPTS:
            raise _TraceEndError
        self.scripts.append(path)
        return text

    def _start_shell(self, shell: str, script: str, arguments: Sequence[str]) -> None:
        """A new shell inherits only the exported variables."""
        if "BASH_ENV" in self.variables:  # it names a script that runs first
            raise _TraceEndError
        self._locals = {"HOSTNAME": self._hostname} if "bash" in shell else {}
        self._exports_all = False
        self._interpret(script, arguments)

    def _interpret(self, script: str, arguments: Sequence[str]) -> None:
        self._locals["@"] = _SPLIT.join(arguments)
        self._locals |= {str(n): one for n, one in enumerate(arguments, 1)}
        for words in _split_commands(script):
            is_export = words[0] == "export"
            if is_export or all(re.match(r"\w+=", one) for one in words):
                for word in words[1:] if is_export else words:
                    self._assign(word, is_exported=is_export)
                continue
            command = [field for word in words for field in self._expand(word)]
            if command and not self._apply_builtin(*command):
                self._run(command)
                raise _TraceEndError

    def _apply_builtin(self, name: str, *rest: str) -> bool:
        """Return whether it is a command after which the script continues."""
        if name == "set" and all(map(_SET_OPTION.fullmatch, rest)):
            # -a and -o allexport turn it on, and + turns it off.
            signs = re.findall(r"([-+])\w*(?:a|o allexport)", " ".join(rest))
            self._exports_all = signs[-1] == "-" if signs else self._exports_all
        elif name == "unset":
            self.variables = {k: v for k, v in self.variables.items() if k not in rest}
            self._locals |= dict.fromkeys(rest, "")
        elif name == "cd" and rest and not rest[0].startswith("-"):
            self.folder = self._locate(rest[0])
        elif name in {".", "source"} and rest:
            arguments = self._locals["@"].split(_SPLIT)
            self._interpret(self._read_script(rest[0]), rest[1:] or arguments)
        else:
            return name in _WITHOUT_EFFECT
        return True

    def _assign(self, word: str, *, is_exported: bool) -> None:
        name, is_set, value = word.partition("=")
        if not name.isidentifier():  # as in export $(cat FILE)
            raise _TraceEndError
        value = " ".join(self._expand(value if is_set else f"${name}"))
        is_exported |= self._exports_all or name in self.variables
        (self.variables if is_exported else self._locals)[name] = value

    def _expand(self, word: str) -> list[str]:
        def replace(part: str) -> str:
            if part[0] == "'":
                return _QUOTE + part[1:-1]
            if part[0] == '"' and part != '"$@"':
                inner = rf'\\[\n\\"$`]|{_EXPANSION}'
                return _QUOTE + re.sub(inner, lambda m: self._read(m[0]), part[1:-1])
            if part == '"$@"':
                return self._read("$@")
            return re.sub(r"\s+", _SPLIT, self._read(part)) if part[1:] else part

        is_home = word.startswith("~")
        text = UNKNOWN * is_home + "".join(
            map(replace, re.findall(_PART, word, re.DOTALL))
        )
        return [one.replace(_QUOTE, "") for one in text.split(_SPLIT) if one]

    def _read(self, part: str) -> str:
        """Return the value of an escaped character, or of an expansion."""
        if part[0] == "\\":
            return part[1].strip("\n")
        # $NAME, ${NAME} or ${NAME:-DEFAULT}
        if found := re.fullmatch(r"\$\{?(\w+|@)(?::-([^$}'\"`~]*))?\}?", part):
            name, default = found.groups("")
            unset = UNKNOWN if _PROVIDED.fullmatch(name) else ""
            return (self._locals | self.variables).get(name, unset) or default
        short = self._hostname.partition(".")[0]
        outputs = {"$(hostname)": self._hostname, "$(hostname -s)": short}
        return outputs.get(part, UNKNOWN)


def _split_commands(script: str) -> Iterator[list[str]]:
    words: list[str] = []
    for token in _TOKEN.finditer(f"{script}\n"):
        target = token["target"]
        may_write_settings = target and "echo" in words[:1]
        if token["other"] or (may_write_settings and not _LOG_TARGET.search(target)):
            raise _TraceEndError
        if token["word"]:
            words.append(token["word"])
        elif token["end"] and words:
            yield words
            words = []
