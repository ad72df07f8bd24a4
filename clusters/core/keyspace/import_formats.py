"""Read the keys of a file in any format of an export, or that of etcd-workbench."""

import base64
import io
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import IO, Any, NamedTuple

from clusters.core.compose.decoding import detect_encoding
from clusters.core.errors import SpecError
from clusters.core.keyspace.documents import (
    MAX_ENTRY_CHARACTERS,
    NOT_TEXT,
    JsonMembers,
    Member,
    file_error,
    iter_yaml_members,
)
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import say

_HEAD_BYTES = 65536
_HEX_LINE = re.compile(r"(?:[0-9A-Fa-f]{2})+\r?\n")
_JSON_OBJECT = re.compile(r'\s*\{\s*["}]')
_VALUE_FIELDS = frozenset({"value", "value_base64"})
_INT64 = range(-(2**63), 2**63)


class FileKey(NamedTuple):
    """One key of a file. `mod_revision` is 0 if the format has none."""

    key: bytes
    value: bytes
    lease: int = 0
    mod_revision: int = 0


class KeyFile:
    """Iterates over a file's keys and closes it. A fault raises SpecError.

    Afterwards `cluster_id` is that of the exported cluster, if the file names it.
    """

    def __init__(self, file: IO[bytes]) -> None:
        encoding, start = detect_encoding(head := file.read(_HEAD_BYTES))
        file.seek(start)
        self._head = head[start:].decode(encoding, "replace")
        self._file = io.TextIOWrapper(file, encoding)
        self.cluster_id = ""

    def __iter__(self) -> Iterator[FileKey]:
        try:
            if _HEX_LINE.match(self._head):
                yield from self._read_workbench()
            elif _JSON_OBJECT.match(self._head):
                yield from self._read_members(JsonMembers(self._file))
            else:
                yield from self._read_members(iter_yaml_members(self._file))
        except UnicodeDecodeError:
            text = say("The file is not text in UTF-8 or UTF-16.")
            raise field_error("file", "key_file_invalid", text) from None
        finally:
            self._file.close()

    def _read_workbench(self) -> Iterator[FileKey]:
        """Each key and each value is one line of hexadecimal digits."""
        lines = enumerate(
            iter(partial(self._file.readline, MAX_ENTRY_CHARACTERS), ""), 1
        )
        for number, key in lines:
            if key.isspace():
                continue
            _, value = next(lines, (0, None))
            try:
                yield FileKey(bytes.fromhex(key), bytes.fromhex(value))  # type: ignore[arg-type]
            except (ValueError, TypeError):
                raise _entry_error(number) from None

    def _read_members(self, members: Iterable[Member]) -> Iterator[FileKey]:
        # In etcdctl's format these describe the response, and in a map they are keys.
        ambiguous: dict[str, FileKey] = {}
        is_etcdctl, map_line = False, 0
        for line, name, value in members:
            with _translating_faults(partial(getattr, members, "line", line)):
                if name == "header" and isinstance(value, dict) and "revision" in value:
                    self.cluster_id = f"{int(value.get('cluster_id', 0)):x}"
                    is_etcdctl = True
                elif name == "kvs" and isinstance(value, Iterator):
                    yield from map(_from_etcdctl, value)
                    is_etcdctl = True
                elif name in {"count", "more"} - ambiguous.keys():
                    ambiguous[name] = _from_map(line, name, value)
                else:
                    map_line = line
                    yield _from_map(line, name, value)
        if is_etcdctl and map_line:
            raise file_error(map_line, say("etcdctl's format has no such field."))
        yield from () if is_etcdctl else ambiguous.values()


@contextmanager
def _translating_faults(get_line: Callable[[], Any]) -> Iterator[None]:
    try:
        yield
    except UnicodeDecodeError:
        raise
    except (ValueError, TypeError, KeyError):
        raise _entry_error(get_line()) from None


def _from_etcdctl(entry: Any) -> FileKey:
    key, value = _decode(entry["key"]), _decode(entry.get("value", ""))
    lease, revision = int(entry.get("lease", 0)), int(entry.get("mod_revision", 0))
    if not key or lease not in _INT64 or revision not in _INT64:
        raise ValueError
    return FileKey(key, value, lease, revision)


def _from_map(line: int, name: str, value: Any) -> FileKey:
    if not name:
        raise file_error(line, say("A key cannot be empty."))
    if isinstance(value, str):
        return FileKey(key_from_text(name), value.encode())
    names = value.keys() - {"lease"} if isinstance(value, dict) else set()
    if len(names) != 1 or not names <= _VALUE_FIELDS:
        raise file_error(line, NOT_TEXT)
    content = (
        str.encode(value["value"])
        if "value" in value
        else _decode(value["value_base64"])
    )
    # A map does not name its cluster, so the lease's ID is of no use.
    return FileKey(
        key_from_text(name),
        content,
        lease=int(value.get("lease") not in (None, "", "0")),
    )


def _decode(text: str) -> bytes:
    return base64.b64decode(str.replace(text, "\n", ""), validate=True)


def _entry_error(line: int) -> SpecError:
    return file_error(line, say("This entry is incomplete, or is wrongly encoded."))
