"""The names of the live reads of keys, and their results as JSON."""

import base64
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from enum import EnumType, StrEnum
from types import UnionType
from typing import Any, get_args, get_origin

from clusters.core.text import Text

_DECODERS: dict[type, Callable[[Any], object]] = {
    bytes: base64.b64decode,
    Text: Text.from_json,
}


class KeyRequest(StrEnum):
    """The kinds of live reads. Writes travel the same way."""

    LIST = "keys.list"
    VALUE = "keys.value"
    HISTORY = "keys.history"
    DELETION = "keys.deletion"
    LEASES = "keys.leases"
    SPACE = "keys.space"
    COUNT = "keys.count"
    MEMBER_COUNT = "keys.member_count"
    PAST_COUNT = "keys.past_count"
    ABSENT = "keys.absent"
    OLDEST = "keys.oldest"
    DELETES = "keys.deletes"
    SEARCH = "keys.search"
    EXPORT = "keys.export"
    WATCH = "keys.watch"
    CHANGES = "keys.changes"
    USERS_CHANGED = "keys.users_changed"
    PREVIEW_COPY = "keys.preview_copy"
    COPY = "keys.copy"
    CONFLICT = "keys.conflict"
    OVERWRITE = "keys.overwrite"
    PUT = "keys.put"
    DELETE = "keys.delete"
    DELETE_SELECTED = "keys.delete_selected"
    DELETE_PREFIX = "keys.delete_prefix"

    @property
    def is_write(self) -> bool:
        deletes = self.DELETE, self.DELETE_SELECTED, self.DELETE_PREFIX
        return self in {self.PUT, self.COPY, self.OVERWRITE, *deletes}


def to_wire(value: Any) -> Any:
    """Return a result or a parameter as a JSON value, with bytes in base64."""
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, tuple):
        return [to_wire(item) for item in value]
    if isinstance(value, Text):
        return value.as_json()
    if is_dataclass(value):
        return {f.name: to_wire(getattr(value, f.name)) for f in fields(value)}
    return value


def from_wire[ResultT](kind: type[ResultT], value: Any) -> ResultT:
    """Reverse `to_wire` for a value of this type."""
    result: ResultT = _decode(kind, value)
    return result


def _decode(kind: Any, value: Any) -> Any:
    if value is None or kind in {str, int, float, bool}:
        return value
    if kind in _DECODERS or isinstance(kind, EnumType):
        return _DECODERS.get(kind, kind)(value)
    if get_origin(kind) is tuple:
        return tuple(_decode(get_args(kind)[0], item) for item in value)
    if get_origin(kind) is UnionType:  # X | None
        return _decode(get_args(kind)[0], value)
    sent = (f for f in fields(kind) if f.name in value)  # an older worker sends fewer
    return kind(**{f.name: _decode(f.type, value[f.name]) for f in sent})
