"""Parse the numbers in the requests of the Keys tab."""

from collections.abc import Mapping
from typing import Any

from clusters.core.keyspace.parameters import field_error
from clusters.core.text import say

_MAX_DIGITS = 19


def number_param(values: Mapping[str, Any], name: str) -> int:
    """Return a revision or a count, or 0 if it is absent.

    Raises SpecError for anything else, because 0 would select another revision.
    """
    text = values.get(name) or "0"
    if not (text.isascii() and text.isdigit() and len(text) <= _MAX_DIGITS):
        message = say("The parameter {name} must be a number.", name=name)
        raise field_error(name, "invalid", message)
    return int(text)
