"""Validate the parameters of requests for keys. No message repeats a value."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from urllib.parse import parse_qsl

from clusters.core.errors import Problem, SpecError
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.limits import (
    MAX_KEY_BYTES,
    MAX_REVISION,
    MAX_SELECTED_KEYS,
    MAX_VALUE_BYTES,
    PAGE_SIZE,
    SEARCH_SECONDS,
)
from clusters.core.text import Text, say

_KEY_PARAMETERS = frozenset(
    {"key", "prefix", "new_prefix", "key_prefix", "separator", "after"}
)
_UNDECODED_BYTE = re.compile(r"[\udc80-\udcff]")


class ListDetails(StrEnum):
    """What a listing adds: counts and sizes, or these and the start of each value."""

    NONE = "none"
    SIZES = "sizes"
    PREVIEWS = "previews"


@dataclass(frozen=True, kw_only=True, slots=True, repr=False)
class KeySearch:
    """The keys with `prefix` that contain `name`, and whose values contain `value`.

    `name` is in the text form of keys, and `value` is literal. With `match_either`, one
    of the two is enough.
    """

    prefix: str = ""
    name: str = ""
    value: str = ""
    match_either: bool = False
    cursor: str = ""
    limit: int = PAGE_SIZE
    seconds: int = SEARCH_SECONDS


def check_query_encoding(query_string: str) -> None:
    """Refuse a key that is not UTF-8, which Django would decode to another key."""
    for name, text in parse_qsl(query_string, errors="surrogateescape"):
        if name in _KEY_PARAMETERS and _UNDECODED_BYTE.search(text):
            message = say(
                "This is not UTF-8. Write each such byte like {example}.",
                example=r"\xff",
            )
            raise field_error(name, "invalid", message)


def parse_prefix(text: str, field: str = "prefix") -> bytes:
    prefix = key_from_text(text)
    if len(prefix) > MAX_KEY_BYTES:
        message = say("Use at most {count} bytes.", count=MAX_KEY_BYTES)
        if field in {"key", "prefix"}:
            message = say(
                "Use at most {count} bytes. To see longer keys, export a shorter "
                "prefix of them, or list it with an empty separator. To change one, "
                "use etcdctl.",
                count=MAX_KEY_BYTES,
            )
        raise field_error(field, "key_too_long", message)
    return prefix


def parse_key(text: str) -> bytes:
    if not text:
        raise field_error("key", "key_empty", say("A key cannot be empty."))
    return parse_prefix(text, "key")


def parse_selection(keys: Mapping[str, int]) -> dict[bytes, int]:
    """Validate keys with their `mod_revision`."""
    if not 1 <= len(keys) <= MAX_SELECTED_KEYS:
        text = say("Select from 1 to {count} keys.", count=MAX_SELECTED_KEYS)
        raise field_error("keys", "out_of_range", text)
    return {parse_key(key): check_number(n, "keys", low=1) for key, n in keys.items()}


def check_value(value: bytes) -> None:
    if len(value) > MAX_VALUE_BYTES:
        text = say(
            "The value has {size} bytes; the panel writes at most {count}.",
            size=len(value),
            count=MAX_VALUE_BYTES,
        )
        raise field_error("value", "value_too_large", text)


def check_number(
    number: int, field: str, *, low: int = 0, high: int = MAX_REVISION
) -> int:
    if not low <= number <= high:
        text = say("Use a number from {low} to {high}.", low=low, high=high)
        raise field_error(field, "out_of_range", text)
    return number


def field_error(field: str, code: str, text: Text) -> SpecError:
    return SpecError([Problem(field=field, code=code, text=text)])
