"""Parse untrusted Compose YAML, and write Compose files."""

import re
from typing import Any

import yaml

from clusters.core.compose.decoding import UNREADABLE
from clusters.core.text import Text, quote, say
from clusters.queries.compose.curly_quotes import reject_curly_quotes
from clusters.queries.compose.yaml_guard import (
    TAB_INDENT_ERROR,
    TAGS,
    raise_compose_error,
    raise_line_error,
    with_position,
)
from clusters.queries.compose.yaml_loader import ComposeLoader

MAX_COMPOSE_SIZE = 256 * 1024
# Size on disk: up to four bytes per character, plus a byte order mark.
MAX_FILE_BYTES = 4 * MAX_COMPOSE_SIZE + 4
_PLAIN_KEY = re.compile(r"[a-z][a-z0-9_-]*")
_YAML_KEYWORDS = frozenset(
    {"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
)
# By words of the parser's message
_ADVICE = (
    ("quoted scalar", say("Close the quotes, and double any backslash within them.")),
    ("a flow ", say("Close each bracket and brace at or above this line.")),
    ("for merging", say("After <<, name a mapping or a list of mappings.")),
    ("another document", say("Keep one document: remove the line with ---.")),
    (
        "mapping values are not allowed",
        say("Check this line's indentation, and quote any value with “: ” in it."),
    ),
)
_USUAL_ADVICE = say(
    "Check the indentation here and in the line above, and that a colon and a space "
    "follow each key."
)


def load_compose(text: str, repository: str = "") -> dict[str, Any]:
    """Parse a Compose file; SpecError gives the line and column of an error.

    Numbers stay strings, as Compose passes them to a container. `repository` is this
    panel's etcd image repository, which also identifies etcd services.
    """
    if len(text.encode(errors="replace")) > MAX_COMPOSE_SIZE:
        message = say(
            "The file is larger than {most} KiB.", most=MAX_COMPOSE_SIZE // 1024
        )
        raise_compose_error("compose_too_large", message)
    try:
        loader = ComposeLoader(text)
        document = loader.get_single_data()
    except yaml.MarkedYAMLError as error:
        raise_compose_error("compose_not_yaml", _describe_error(text, error))
    except yaml.reader.ReaderError as error:
        line = text.count("\n", 0, error.position) + 1
        message = say(
            "Line {line} has a character that YAML does not allow.", line=line
        )
        raise_compose_error("compose_not_yaml", message)
    if not isinstance(document, dict):
        raise_compose_error(
            "compose_invalid",
            say("This is not a Compose file: it is not a YAML mapping."),
        )
    reject_curly_quotes(document, loader.guard.curly_quoted, repository)
    return document


def dump_compose(document: dict[str, Any], comments: tuple[str, ...] = ()) -> str:
    """Dump YAML with all strings quoted, so no parser reads them as other types."""
    body = yaml.dump(
        document,
        Dumper=_Dumper,
        sort_keys=False,
        default_flow_style=False,
        allow_unicode=True,
        width=10_000,
    )
    # Escape an intended U+FFFD; a literal one is taken for a decoding error.
    body = body.replace(UNREADABLE, "\\uFFFD")
    return "".join(f"# {line}\n" for line in comments) + body


def _describe_error(text: str, error: yaml.MarkedYAMLError) -> Text:
    mark: Any = error.problem_mark or error.context_mark
    line = (text.split("\n")[mark.line :] or [""])[0] if mark else ""
    if "\t" in line[: len(line) - len(line.lstrip())]:
        raise_line_error(mark.line, TAB_INDENT_ERROR)
    problem = str(error.problem or error.context)
    found = f"{error.context} {problem}"
    advice = next((hint for words, hint in _ADVICE if words in found), _USUAL_ADVICE)
    reason = say(
        "This is not valid YAML. {advice} (The parser reports: {problem})",
        advice=advice,
        problem=quote(problem, 200),
    )
    return with_position(mark, reason)


class _Dumper(yaml.SafeDumper):
    """Double-quotes strings, leaves plain keys unquoted and writes no aliases."""

    def ignore_aliases(self, data: object) -> bool:  # noqa: ARG002 (PyYAML's name)
        return True

    def represent_mapping(self, *args: Any, **options: Any) -> yaml.MappingNode:
        node = super().represent_mapping(*args, **options)
        for key, _ in node.value:
            if _PLAIN_KEY.fullmatch(key.value) and key.value not in _YAML_KEYWORDS:
                key.style = None
        return node


def _quoted(dumper: yaml.SafeDumper, value: str) -> yaml.ScalarNode:
    return dumper.represent_scalar(f"{TAGS}str", value, style='"')


_Dumper.add_representer(str, _quoted)
