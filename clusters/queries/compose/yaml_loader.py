"""YAML loader that reads scalars as the strings Compose passes to containers."""

import re
from typing import Any

import yaml

from clusters.core.compose.scalars import format_plain_scalar
from clusters.queries.compose.yaml_guard import TAGS, YamlGuard

_RESET = "!reset"


class ComposeLoader(yaml.SafeLoader):
    """Loads only strings, booleans, nulls and merge keys, besides collections."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.guard = YamlGuard(text)

    def get_event(self) -> Any:
        event = super().get_event()  # type: ignore[no-untyped-call]  # as PyYAML has it
        self.guard.check_event(event)
        return event

    def scan_to_next_token(self) -> None:
        """Also skip tabs after a token; PyYAML skips only spaces."""
        super().scan_to_next_token()
        while self.peek() == "\t" and (self.flow_level or not self.allow_simple_key):
            while self.peek() == "\t":
                self.forward()
            super().scan_to_next_token()

    def scan_plain_spaces(self, indent: int, start_mark: Any) -> list[str]:
        """Also allow tabs inside a plain value: `etcd<tab>--name a`."""
        length = 0
        while self.peek(length) in {" ", "\t"}:
            length += 1
        blanks = self.prefix(length)
        if "\t" in blanks:
            self.forward(length)
        return super().scan_plain_spaces(indent, start_mark) or [blanks] * (
            "\t" in blanks
        )

    def compose_node(self, parent: Any, index: Any) -> Any:
        """Allow an anchor to be redefined; earlier aliases keep the old value."""
        event = self.peek_event()  # type: ignore[no-untyped-call]  # the same
        if not isinstance(event, yaml.AliasEvent):
            self.anchors.pop(event.anchor, None)
        return super().compose_node(parent, index)

    def compose_sequence_node(self, anchor: Any) -> Any:
        node = super().compose_sequence_node(anchor)
        node.value = [item for item in node.value if item.tag != _RESET]
        return node

    def compose_mapping_node(self, anchor: Any) -> Any:
        node = super().compose_mapping_node(anchor)
        node.value = [pair for pair in node.value if pair[1].tag != _RESET]
        return node


def _number(loader: ComposeLoader, node: yaml.ScalarNode) -> str:
    return format_plain_scalar(str(loader.construct_scalar(node)))


def _tagged(loader: ComposeLoader, _: str, node: yaml.Node) -> Any:
    """Ignore tags like `!override`, which matter only when files are merged."""
    if isinstance(node, yaml.MappingNode):
        return loader.construct_mapping(node, deep=True)
    if isinstance(node, yaml.SequenceNode):
        return loader.construct_sequence(node, deep=True)
    return loader.construct_scalar(node)  # type: ignore[arg-type]  # nothing else is


ComposeLoader.yaml_implicit_resolvers = {}
for _tag, _pattern, _first in (
    ("bool", r"true|True|TRUE|false|False|FALSE", "tTfF"),
    ("null", r"~|null|Null|NULL|", ["~", "n", "N", ""]),
    ("merge", r"<<", "<"),
    ("int", r"[-+]?\.?[0-9].*", "-+.0123456789"),
):
    ComposeLoader.add_implicit_resolver(
        TAGS + _tag, re.compile(rf"^(?:{_pattern})$"), list(_first)
    )
for _tag in ("int", "float", "timestamp"):
    ComposeLoader.add_constructor(TAGS + _tag, _number)
ComposeLoader.add_multi_constructor("!", _tagged)
