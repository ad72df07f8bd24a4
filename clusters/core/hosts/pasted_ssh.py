"""Read a pasted ssh command or SSH configuration. Nothing is run or opened.

As in ssh, the first value of an option counts. The caller validates the addresses.
"""

import re
import shlex
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from clusters.core.hosts import ssh_options
from clusters.core.quantities import unquote
from clusters.core.text import Text, quote, say

MAX_PASTED_LENGTH = 4000

_PROMPT = r"(?:(?:\[[^\]\n]*\]|PS [^>\n]*|\S*)[$#%>] +)?"
_PROGRAM = r"(?:sudo +)?(?:\S*/bin/)?ssh(?:\.exe)?\s+"
# Of sh, PowerShell or cmd, with the next line's prompt. Browsers join the lines.
_CONTINUATION = r"[\\`^]\s+(?:(?:>>?|More\?)\s)?"
_ESCAPED_KEY_FILE = r"(?<=-i )[\w~./-]+(?:\\ \w[\w./-]*)+(?!\S)"
_TARGET = r"(?:(.+)@)?(\[[^\]]*\]|[^:/]*|[0-9a-fA-F:]*)(?::(\d+))?(/.*)?"
_SEVERAL_JUMPS = say(
    "This leads through more than one jump host, but the panel uses only one. Give "
    "one that reaches the host as USER@HOST[:PORT] in the jump host field "
    "(--jump-host)."
)

_Options = dict[str, str]
_Block = tuple[list[str], _Options]


class PasteError(Exception):
    """A part of the text cannot be followed."""

    def __init__(self, reason: Text) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class SshLogin:
    """Where ssh would connect. `jump_host` is None if the text does not mention one."""

    address: str
    jump_host: str | None = None
    key_file: str = ""


def read_login(text: str) -> SshLogin:
    """Return the login, or raise PasteError. Other text is taken as a plain address."""
    text = unquote(text)
    if re.search(r"\bsshpass\s", text):
        reason = say("Remove sshpass and its password: the panel logs in with a key.")
        raise PasteError(reason)
    if _is_configuration(text):
        return _read_configuration(text)
    if found := re.match(_PROMPT + _PROGRAM, text):
        return _build_login(_read_command(text[found.end() :]))
    if re.match(r"(?:[\w.@-]+\s+-[a-zA-Z]|-[a-zA-Z]\S*\s)", text):  # only the arguments
        return _build_login(_read_command(text))
    return SshLogin(text)


def read_jump_host(text: str) -> str:
    """Return the address of a jump host, also from the option that names it."""
    text = unquote(text)
    if found := re.fullmatch(r"(?:-J\s*|(?:-o\s*)?(?i:proxyjump)[\s=]+)(\S+)", text):
        return _resolve_jump({"proxyjump": unquote(found[1])}) or ""
    command = re.sub(r"(?i)^proxycommand[\s=]+", "", text)
    is_proxy = "%p" in command and "proxycommand" not in command.lower()
    if is_proxy and not _is_configuration(command):
        return _resolve_jump({"proxycommand": unquote(command)}) or ""
    login = read_login(text)
    if login.jump_host or "," in login.address:
        raise PasteError(_SEVERAL_JUMPS)
    return login.address


def _read_command(arguments: str, *, is_proxy: bool = False) -> _Options:
    arguments = re.sub(
        _ESCAPED_KEY_FILE, lambda found: shlex.join(shlex.split(found[0])), arguments
    )
    words = deque(_split_words(re.sub(_CONTINUATION, " ", arguments)))
    options: _Options = {}
    takes_flags = True
    while words:
        if takes_flags and words[0].startswith("-"):
            takes_flags = words[0] != "--"
            _read_flags(words, options)
        elif "host" in options:
            break
        else:
            options = _add_target(options, words.popleft())
    if words and is_proxy:
        raise _unsupported("ProxyCommand")
    _check_remote_command(" ".join(words))
    return options


def _read_flags(words: deque[str], options: _Options) -> None:
    """Consume one word of flags, such as -vp22, and the last flag's value."""
    word = words.popleft()
    if word.startswith("--") and word != "--":
        raise _unsupported(word.partition("=")[0])
    letters = word.lstrip("-")
    while letters:
        letter, letters, value = letters[0], letters[1:], ""
        if letter in ssh_options.FLAGS_WITH_VALUE:
            value, letters = letters or (words.popleft() if words else ""), ""
            if not value:
                raise _needs_value("-" + letter)
        _set_flag(options, letter, value)


def _set_flag(options: _Options, letter: str, value: str) -> None:
    flag = f"-{letter}"
    if letter == "o":
        _set_option(options, _split_line(value) or [flag])
    elif letter == "J" and _has_proxy(options):
        raise PasteError(_SEVERAL_JUMPS)
    elif letter in ssh_options.KEYWORD_OF_FLAG:
        _set_option(options, [ssh_options.KEYWORD_OF_FLAG[letter], value])
    elif letter not in ssh_options.IGNORED_FLAGS and flag + value != "-F/dev/null":
        raise _unsupported(flag)


def _check_remote_command(command: str) -> None:
    """Refuse one that was probably meant as a part of the address."""
    if re.search(r"(?:^|[^\w./-]|bin/)ssh(?:\.exe)?\s|^\S+@|(?:^| )-J", command):
        reason = say(
            "The command names a second machine. Give the host as the address, and the "
            "machine that leads to it in the jump host field (--jump-host)."
        )
        raise PasteError(reason)
    # After a redirection or an unknown prompt, flags would still belong to ssh.
    if found := re.match(r"(?:port |:)?\d+\b|&>|\w+>|[^\w/.~$({;&|]\w?", command):
        raise _unsupported(found[0])


def _add_target(options: _Options, target: str) -> _Options:
    bare = re.sub(r"(?i)^ssh://", "", target)
    if not (found := re.fullmatch(_TARGET, bare)):
        return options | {"host": bare}
    parts = zip(("user", "host", "port", "path"), found.groups(), strict=True)
    return {name: part for name, part in parts if part} | options


def _is_configuration(text: str) -> bool:
    lines = [line for line in map(str.strip, text.splitlines()) if line]
    if len(lines) == 1 and re.match(r"(?i)#.*\shost\s", text):
        return True
    starts = (re.match(r"(\w+)[\s=]+[^\s-]", line) for line in lines)
    return any(found and found[1].lower() in ssh_options.KEYWORDS for found in starts)


def _read_configuration(text: str) -> SshLogin:
    blocks: list[_Block] = [(["*"], {})]
    lines = text.splitlines()
    for words in map(_split_line, lines) if lines[1:] else _split_joined_lines(text):
        if words and words[0].lower() == "host":
            blocks.append((words[1:], {}))
        elif words:
            _set_option(blocks[-1][1], words)
    if "hostname" in blocks[0][1]:  # copied without its Host line
        blocks[0] = (["…"], blocks[0][1])
    aliases = [[n for n in names if not set(n) & set("*?!")] for names, _ in blocks]
    jumps = {_read_proxy(options).get("host") for _, options in blocks}
    hosts = sorted({names[0] for names in aliases if names and jumps.isdisjoint(names)})
    if len(hosts) > 1:
        reason = say(
            "The text describes several hosts: {names}. Paste the block of one host, "
            "and that of its jump host.",
            names=quote(", ".join(hosts), 100),
        )
        raise PasteError(reason)
    return _build_login(_apply_blocks({"host": "".join(hosts)}, blocks), blocks)


def _split_joined_lines(text: str) -> Iterator[list[str]]:
    """Find the lines again, which a browser joins when they are pasted into a field."""
    if re.search(r"(?:^|\s)#", text):
        reason = say("Remove the comments (#), since this field joins all lines.")
        raise PasteError(reason)
    words = deque(_split_words(text))
    while words:
        line = list(filter(None, words.popleft().split("=", 1))) or ["="]
        while words and (len(line) == 1 or _continues_list(line[0], words[0])):
            line += filter(None, [words.popleft().removeprefix("=")])
        yield line


def _continues_list(keyword: str, word: str) -> bool:
    is_keyword = word.partition("=")[0].lower() in ssh_options.KEYWORDS
    return keyword.lower() in ssh_options.KEYWORDS_WITH_LISTS and not is_keyword


def _apply_blocks(options: _Options, blocks: Sequence[_Block]) -> _Options:
    merged, host = dict(options), options.get("host", "")
    for patterns, own in blocks:
        matching = [p for p in patterns if fnmatchcase(host, p.removeprefix("!"))]
        if matching and not any(pattern.startswith("!") for pattern in matching):
            for keyword, value in own.items():
                _keep_first(merged, keyword, value)
    return merged


def _set_option(options: _Options, words: Sequence[str]) -> None:
    name, *values = words
    keyword = name.lower()
    if keyword in ssh_options.IGNORED_KEYWORDS:
        return
    if keyword not in ssh_options.USED_KEYWORDS:
        raise _unsupported(name)
    if not any(values) or (values[1:] and keyword != "proxycommand"):
        raise _needs_value(name)
    if keyword == "port" and not re.fullmatch(r"[0-9]{1,5}", values[0]):
        raise PasteError(say("The port must be a number from 1 to {last}.", last=65535))
    _keep_first(options, keyword, shlex.join(values) if values[1:] else values[0])


def _keep_first(options: _Options, keyword: str, value: str) -> None:
    if not (keyword.startswith("proxy") and _has_proxy(options)):
        options.setdefault(keyword, value)


def _has_proxy(options: _Options) -> bool:
    return "proxyjump" in options or "proxycommand" in options


def _read_proxy(options: _Options) -> _Options:
    """Return the options of the jump host; none for a direct connection."""
    value = options.get("proxyjump") or options.get("proxycommand", "none")
    if value.lower() == "none":
        return {}
    if "proxyjump" in options:
        if "," in value:
            raise PasteError(_SEVERAL_JUMPS)
        return _add_target({}, value)
    forwarding = r"""\s-q?W\s*['"]?\[?%h\]?:%p['"]?|\snc %h %p$"""
    command, count = re.subn(forwarding, "", value)
    if count != 1 or not (found := re.match(_PROGRAM, command)):
        raise _unsupported("ProxyCommand")
    return {"host": ""} | _read_command(command[found.end() :], is_proxy=True)


def _resolve_jump(options: _Options, blocks: Sequence[_Block] = ()) -> str | None:
    if not (jump := _read_proxy(options)):
        return "" if _has_proxy(options) else None
    jump = _apply_blocks(jump, blocks)
    if _read_proxy(jump):
        raise PasteError(_SEVERAL_JUMPS)
    return _format_address(jump)


def _build_login(options: _Options, blocks: Sequence[_Block] = ()) -> SshLogin:
    jump_host = _resolve_jump(options, blocks)
    return SshLogin(
        _format_address(options), jump_host, options.get("identityfile", "")
    )


def _format_address(options: _Options) -> str:
    host = options.get("hostname", "%h").replace("%h", options.get("host", ""))
    if not host:
        raise PasteError(say("The text names no host. Add its name or IP address."))
    if host.count(":") > 1 and re.fullmatch(r"[0-9a-fA-F:.]+", host):
        host = f"[{host}]"
    user = f"{options['user']}@" if "user" in options else ""
    port = f":{options['port']}" if "port" in options else ""
    return f"ssh://{user}{host}{port}{options.get('path', '')}"


def _split_line(line: str) -> list[str]:
    return _split_words(re.sub(r"^\s*(\w+)\s*=", r"\1 ", line))


def _split_words(text: str) -> list[str]:
    """Split at white space outside quotes. Backslashes stay, for Windows paths."""
    words = []
    for word in re.findall(r"""#.*|(?:"[^"]*"|'[^']*'|[^\s"'])+|["']""", text):
        if word in {'"', "'"}:
            raise PasteError(say("A quotation mark is not closed."))
        if not word.startswith("#"):
            words.append(re.sub(r"""(?s)(["'])(.*?)\1""", r"\2", word))
    return words


def _needs_value(name: str) -> PasteError:
    return PasteError(say("{name} needs exactly one value.", name=quote(name, 40)))


def _unsupported(part: str) -> PasteError:
    reason = say(
        "The panel cannot follow “{part}”. Remove it if it is not needed. Otherwise "
        "give the address as USER@HOST:PORT, and any jump host in the jump host field "
        "(--jump-host).",
        part=quote(part, 40),
    )
    return PasteError(reason)
