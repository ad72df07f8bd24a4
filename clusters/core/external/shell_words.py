"""Splits pasted shell text into commands and words, without running any of it.

Unlike the reader of Compose scripts, it never gives up: what only a shell could
compute stays in its word as a marked gap.
"""

import re
from collections.abc import Iterator, Mapping

_MARK = "\0"
UNCLOSED_QUOTE = f"{_MARK}'{_MARK}"
_GAP = re.compile(f"{_MARK}([^{_MARK}]*){_MARK}")
_CONTINUATION = re.compile(r"\\[^\S\n]*\n(?:> )?")
_EXPANSION = r"""
    \$\{(?P<braced>\w+)(?::?-(?P<default>[^{}\n]*))?\}
    |\$(?P<bare>[A-Za-z_]\w*)
    |(?P<computed>\$\((?:[^()]|\([^()]*\))*+\)|`[^`\n]*`|\$\{[^{}\n]*\})
"""
_IN_DOUBLE_QUOTES = re.compile(rf"""\\(?P<escaped>[$`"\\])|{_EXPANSION}""", re.VERBOSE)
_TOKEN = re.compile(
    rf"""(?P<marked>{_MARK}[^{_MARK}]*{_MARK})
    |(?P<placeholder><[\w .-]{{1,60}}>|\{{\{{[\w .|-]{{1,60}}\}}\}})
    |(?P<blank>[^\S\n]+|(?<!\S)\#[^\n]*|(?:(?<!\S)\d)?[<>]+&?[^\S\n]*[^\s;&|]*)
    |(?P<separator>[\n;&|()])
    |'(?P<single>[^']*)'
    |[\u2018\u2019](?P<curly_single>[^\u2018\u2019]*)[\u2018\u2019]
    |"(?P<double>(?:[^"\\]|\\.)*+)"
    |[\u201c\u201d](?P<curly_double>[^\u201c\u201d]*)[\u201c\u201d]
    |(?P<unclosed>['"\u2018\u2019\u201c\u201d])
    |(?P<dash>(?<!\S)(?:-?[\u2013\u2014]-?)+)
    |\\(?P<escaped>.)
    |{_EXPANSION}
    |(?P<plain>.)""",
    re.VERBOSE,
)
_REPLACEMENTS = {
    "computed": f"{_MARK}$(…){_MARK}",
    "unclosed": UNCLOSED_QUOTE,
    "dash": "--",  # word processors turn `--` into a dash
}
_DIGIT_RANGE = re.compile(r"\{([0-9])\.\.([0-9])\}")
_ALTERNATIVES = re.compile(
    r"(?<![^,\s])([^,{}\s]{0,300})\{([\w.:-]+(?:,[\w.:-]+){1,19})\}([^,{}\s]{0,300})"
)
# Bounds a value that doubles with each assignment.
_MAX_VALUE_LENGTH = 4096


def clean_text(text: str) -> str:
    """Normalize line ends, and drop the invisible characters that wikis add."""
    lines = re.sub(r"\r\n?", "\n", text)
    return re.sub(f"[{_MARK}\ufeff\u200b]", "", lines)


def split_commands(text: str, variables: Mapping[str, str]) -> Iterator[list[str]]:
    """Yield the words of each command.

    `variables` is read lazily, so the caller can record assignments between commands.
    """
    words: list[str] = []
    is_in_word = False
    for token in _TOKEN.finditer(_CONTINUATION.sub("", text) + "\n"):
        if token["separator"] and words:
            yield words
            words = []
        if token["separator"] or token["blank"]:
            is_in_word = False
            continue
        start = words.pop() if is_in_word else ""
        words.append(start + _token_text(token, variables))
        is_in_word = True


def gaps(word: str) -> list[str]:
    """Return the variables, substitutions and placeholders in a word, as written."""
    return _GAP.findall(word)


def as_written(word: str) -> str:
    """Return a word with its gaps spelled as in the pasted text."""
    return word.replace(_MARK, "")


def expand_braces(items: str) -> str:
    """Expand one `{a,b}` or `{1..3}` in each item of a comma-separated list."""

    def digits(found: re.Match[str]) -> str:
        first, last = sorted(map(int, found.groups()))
        return "{" + ",".join(map(str, range(first, last + 1))) + "}"

    return _ALTERNATIVES.sub(
        lambda found: ",".join(
            found[1] + one + found[3] for one in found[2].split(",")
        ),
        _DIGIT_RANGE.sub(digits, items),
    )


def _token_text(token: re.Match[str], variables: Mapping[str, str]) -> str:
    match token.lastgroup:
        case "double" | "curly_double" as group:
            return _IN_DOUBLE_QUOTES.sub(
                lambda inner: _token_text(inner, variables), token[group]
            )
        case "braced" | "default" | "bare":
            return _expand(token, variables)
        case "placeholder":
            return _gap(token[0])
        case group:
            return _REPLACEMENTS.get(group or "", token[group or 0])


def _expand(token: re.Match[str], variables: Mapping[str, str]) -> str:
    name = token["braced"] or token["bare"]
    default: str | None = token["default"]
    value = variables.get(name, default)
    if value is None or len(value) > _MAX_VALUE_LENGTH:
        return _gap(f"${name}")
    return value


def _gap(text: str) -> str:
    return f"{_MARK}{text}{_MARK}"
