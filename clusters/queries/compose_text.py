"""The text of a Compose file and the data in it; texts may be hostile."""

import re
from typing import Any

import yaml

from clusters.core.compose.pasting import UNREADABLE
from clusters.core.text import Text, quote, say
from clusters.queries.compose_guard import TABBED, TAGS, at, refuse, refuse_line
from clusters.queries.compose_loader import Loader
from clusters.queries.compose_quotes import refuse_slips

LARGEST = 256 * 1024
# As the file may lie on disk: with four bytes a letter, and a mark before them.
MOST_BYTES = 4 * LARGEST + 4
_PLAIN_KEY = re.compile(r"[a-z][a-z0-9_-]*")
_NOT_TEXTS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})


def read_text(text: str, repository: str = "") -> dict[str, Any]:
    """The document; SpecError says at which line and column it can not be read.

    Numbers are texts, as Compose hands them to a container. `repository` is where this
    panel's image comes from: by it, too, etcd's services are known.
    """
    if len(text.encode(errors="replace")) > LARGEST:
        words = say("The file is larger than {most} KiB.", most=LARGEST // 1024)
        refuse("compose_too_large", words)
    try:
        loader = Loader(text)
        document = loader.get_single_data()
    except yaml.MarkedYAMLError as error:
        refuse("compose_not_yaml", _where(text, error))
    except yaml.reader.ReaderError as error:
        line = text.count("\n", 0, error.position) + 1
        words = say("Line {line} has a character that YAML does not allow.", line=line)
        refuse("compose_not_yaml", words)
    if not isinstance(document, dict):
        refuse(
            "compose_invalid",
            say("This is not a Compose file: it is not a YAML mapping."),
        )
    refuse_slips(document, loader.guard.curly_quoted, repository)
    return document


def write_text(document: dict[str, Any], comments: tuple[str, ...] = ()) -> str:
    """The file, with every text in quotes: no reader takes one for anything else."""
    body = yaml.dump(
        document,
        Dumper=_Dumper,
        sort_keys=False,
        default_flow_style=False,
        allow_unicode=True,
        width=10_000,
    )
    # Where it is meant, it is written as an escape: else it stands for a lost letter.
    body = body.replace(UNREADABLE, "\\uFFFD")
    return "".join(f"# {line}\n" for line in comments) + body


def _where(text: str, error: yaml.MarkedYAMLError) -> Text:
    mark: Any = error.problem_mark or error.context_mark
    line = (text.split("\n")[mark.line :] or [""])[0] if mark else ""
    if "\t" in line[: len(line) - len(line.lstrip())]:
        refuse_line(mark.line, TABBED)
    return at(mark, quote(str(error.problem or error.context), 200))


class _Dumper(yaml.SafeDumper):
    """Texts in double quotes, keys without; no aliases."""

    def ignore_aliases(self, data: object) -> bool:  # noqa: ARG002 (PyYAML's name)
        return True

    def represent_mapping(self, *args: Any, **options: Any) -> yaml.MappingNode:
        node = super().represent_mapping(*args, **options)
        for key, _ in node.value:
            if _PLAIN_KEY.fullmatch(key.value) and key.value not in _NOT_TEXTS:
                key.style = None
        return node


def _quoted(dumper: yaml.SafeDumper, value: str) -> yaml.ScalarNode:
    return dumper.represent_scalar(f"{TAGS}str", value, style='"')


_Dumper.add_representer(str, _quoted)
