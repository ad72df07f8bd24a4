"""Read the keys of a file in any format of an export, or those of some other tools."""

import base64
import io
import re
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, fields
from decimal import Decimal
from enum import StrEnum
from functools import partial
from itertools import starmap
from typing import IO, Any, NamedTuple, Self

from clusters.core.compose.decoding import UNREADABLE, detect_encoding
from clusters.core.errors import SpecError
from clusters.core.keyspace import other_dumps, other_files
from clusters.core.keyspace.documents import (
    MAX_ENTRY_CHARACTERS,
    NOT_TEXT,
    JsonMembers,
    Member,
    file_error,
)
from clusters.core.keyspace.doubts import BINARY_KEYS, INCOMPLETE, NO_FOLDERS, Doubts
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.formats import as_text
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import Text, quote, say

_HEAD_BYTES = 65536
_HEX_LINE = re.compile(r"(?:[0-9A-Fa-f]{2})+[ \t]*[\r\n]")
_JSON = re.compile(r'\s*(/[/*] |\{\s*(["}]|/[/*] )|\[\s*[{\]"])')
_SEPARATOR = re.compile(r"[/:.]")
# What remains of "C:\new" or "\\host\new" if its backslash is read as an escape
_WINDOWS_PATH = re.compile(r"(?:[A-Za-z]:|\\[\w.-]+)[\a\b\t\n\v\f\r\x1b]\w")
# Longer text is unlikely to be valid Base64 by chance.
_MAX_WORD_LENGTH = 64
_VALUE_FIELDS = frozenset({"value", "value_base64"})
_INT64 = range(-(2**63), 2**63)
_EXPORT_AS_TEXT = say(
    "This object is stored as JSON text, although the panel's exports mean a binary "
    "value or a lease by it. Import those without nested_json."
)
_NESTED = say(
    "A value must be text. Put a nested structure in quotes, or store it as JSON text "
    "(nested_json)."
)
_OTHER_DUMP = say(
    "This seems to be another tool's list of keys. Convert it to a map from keys to "
    "values, for example with jq's from_entries."
)
_UNKNOWN_FIELD = say("etcdctl's format has no such field.")


class FileFormat(StrEnum):
    """Where staged keys come from."""

    ETCDCTL = "etcdctl"
    JSON = "json"
    YAML = "yaml"
    WORKBENCH = "workbench"
    V2 = "v2"
    DBX = "dbx"
    COPY = "copy"


@dataclass(frozen=True, kw_only=True, slots=True)
class ReadOptions:
    """How to read a map: keys without escapes, and nested JSON as its text."""

    literal_keys: bool = False
    nested_json: bool = False

    @classmethod
    def select(cls, given: Mapping[str, Any]) -> Self:
        return cls(**{each.name: bool(given.get(each.name)) for each in fields(cls)})


class FileKey(NamedTuple):
    """One key of a file. `mod_revision` is 0 if the format has none."""

    key: bytes
    value: bytes
    lease: int = 0
    mod_revision: int = 0


class _Response(NamedTuple):
    """One output of etcdctl, which lists some of the `total` keys that it counts."""

    line: int = 0
    listed: int = 0
    total: int = 0
    revision: str = ""


class KeyFile:
    """Iterates over a file's keys and closes it. A fault raises SpecError.

    Afterwards `format` and `doubts` are known, and `cluster_id` is that of the exported
    cluster, if the file names one.
    """

    def __init__(self, file: IO[bytes], options: ReadOptions | None = None) -> None:
        self.head = file.read(_HEAD_BYTES)
        encoding, start = detect_encoding(self.head)
        file.seek(start)
        self._start = self.head[start:].decode(encoding, "replace")
        self._file = io.TextIOWrapper(file, encoding)
        self._options = options or ReadOptions()
        self.format, self.doubts = FileFormat.YAML, Doubts()
        self._cluster_ids: set[int] = set()
        # The first names of a map, and whether it has a separator in a key, and a list
        self._names: set[str] = set()
        self._has_folders = self._has_list = False
        # Of etcdctl's fields `key` and `value`: whether any is evidently Base64
        self._is_encoded: dict[str, bool] = {}
        self._latest: _Response | None = None
        # The lines of responses that have keys but no value, and the number of values
        self._without_values: list[int] = []
        self._values = 0

    @property
    def cluster_id(self) -> str:
        return f"{min(self._cluster_ids):x}" if len(self._cluster_ids) == 1 else ""

    def __iter__(self) -> Iterator[FileKey]:
        try:
            other_files.check_start(self._start)
            if _HEX_LINE.match(self._start):
                self.format = FileFormat.WORKBENCH
                yield from self._read_workbench()
            elif _JSON.match(self._start):
                self.format = FileFormat.JSON
                yield from self._choose_json_reader()
            else:
                from clusters.core.keyspace.yaml_members import YamlMembers

                yield from self._read_members(YamlMembers(self._file, self.doubts))
        except UnicodeDecodeError:
            text = say("The file is not text in UTF-8 or UTF-16.")
            raise field_error("file", "key_file_invalid", text) from None
        finally:
            self._file.close()
        if self._names and not self._has_folders:
            why = say(
                "No key has a /, : or . in it, so this may not be a file of keys."
            )
            self.doubts.add(0, why, NO_FOLDERS)

    def _read_workbench(self) -> Iterator[FileKey]:
        """Each key and each value is one line of hexadecimal digits."""
        lines = enumerate(
            iter(partial(self._file.readline, MAX_ENTRY_CHARACTERS), ""), 1
        )
        has_text, has_letters = False, False
        for number, key in lines:
            if key.isspace():
                continue
            _, value = next(lines, (0, ""))
            with _translating_faults(partial(int, number)):
                found = FileKey(bytes.fromhex(key), bytes.fromhex(value))
            if not value.endswith("\n"):
                why = say(
                    "This entry is incomplete: etcd-workbench ends every value with a "
                    "line break. Export the keys again."
                )
                raise file_error(number, why)
            has_text = has_text or as_text(found.key) is not None
            has_letters = has_letters or not key.strip().isdigit()
            yield found
        if not has_text:
            why = say(
                "Read as etcd-workbench's hexadecimal lines, every key is binary. The "
                "file may instead be etcdctl's output without -w json."
            )
            self.doubts.add(0, why, BINARY_KEYS, refuses=not has_letters)

    def _choose_json_reader(self) -> Iterator[FileKey]:
        outline = other_dumps.read_outline(self._start)
        other_dumps.check_outline(outline)
        members = JsonMembers(self._file, {other_dumps.DBX_LIST})
        if other_dumps.is_v2_answer(outline):
            self.format = FileFormat.V2
            read = partial(other_dumps.read_v2_answer, members, self.doubts)
            return self._read_dumps(members, read)
        if other_dumps.is_dbx_bundle(outline):
            self.format = FileFormat.DBX
            return self._read_dumps(
                members, partial(other_dumps.read_dbx_bundle, members)
            )
        return self._read_json()

    def _read_dumps(
        self, members: JsonMembers, read: Callable[[], Iterator[other_dumps.Entry]]
    ) -> Iterator[FileKey]:
        with _translating_faults(lambda: members.line):
            while members.peek():
                yield from starmap(_from_dump, read())

    def _read_json(self) -> Iterator[FileKey]:
        members = JsonMembers(self._file)
        while following := members.peek():
            is_response = self.format == FileFormat.ETCDCTL and following in "{["
            if self._latest and not is_response:
                why = say("There is text after the end of the JSON.")
                raise file_error(members.line, why)
            yield from self._read_members(members, is_list=following == "[")
        self._check_count()
        if self._values and self._without_values:
            why = say("Every value of this dump is empty, as after --keys-only.")
            self.doubts.add(self._without_values[0], why)
        if not all(self._is_encoded.values()):
            why = say(
                "Decoded from Base64, all keys or all values are binary. The file may "
                "have been decoded already; if so, import the original."
            )
            self.doubts.add(0, why)

    def _read_members(
        self, members: Iterable[Member], *, is_list: bool = False
    ) -> Iterator[FileKey]:
        """Read one map, or one response of etcdctl."""
        # In etcdctl's format these describe the response, and in a map they are keys.
        ambiguous: dict[str, FileKey] = {}
        line, map_line, listed, revision = 1, 0, 0, ""
        for line, name, value in members:
            with _translating_faults(partial(getattr, members, "line", line)):
                if name == "header" and isinstance(value, dict) and "revision" in value:
                    given = value.get("cluster_id", value.get("clusterId"))
                    self._cluster_ids.add(_to_integer(given))
                    revision = value["revision"]
                    self.format = FileFormat.ETCDCTL
                elif entries := self._find_entries(name, value):
                    listed += yield from self._read_entries(
                        members, entries, is_list=is_list
                    )
                    self.format = FileFormat.ETCDCTL
                elif name in {"count", "deleted", "more"} - ambiguous.keys():
                    ambiguous[name] = self._from_map(members, line, name, value)
                else:
                    map_line = line
                    yield self._from_map(members, line, name, value)
        if self.format != FileFormat.ETCDCTL:
            other_files.check_names(self._names, has_list=self._has_list)
            self._latest = _Response()
            yield from ambiguous.values()
        elif map_line:
            raise file_error(map_line, _UNKNOWN_FIELD)
        else:
            self._names.clear()
            self._end_response(
                _Response(line, listed, revision=revision),
                {n: k.value for n, k in ambiguous.items()},
            )

    def _find_entries(self, name: str, value: Any) -> Iterator[Any] | None:
        """Return the keys of a get or a del, or the one that a put has replaced."""
        if name == "prev_kv" and self.format == FileFormat.ETCDCTL:
            return iter([value])
        return value if isinstance(value, Iterator) else None

    def _read_entries(
        self, members: Any, entries: Iterator[Any], *, is_list: bool
    ) -> Generator[FileKey, None, int]:
        """Yield the keys of the list `kvs`, and return their number."""
        count, before = 0, self._values
        for entry in entries:
            # Without a response around it, only a revision shows that it is in Base64.
            if is_list and not (isinstance(entry, dict) and "mod_revision" in entry):
                raise other_files.list_error(entry)
            count += 1
            found = self._from_etcdctl(members, entry)
            self._values += bool(found.value)
            yield found
        if count and self._values == before:
            self._without_values.append(members.line)
        return count

    def _end_response(self, response: _Response, given: dict[str, bytes]) -> None:
        line, listed, _, revision = response
        with _translating_faults(partial(int, line)):
            count = given.get("count", given.get("deleted", b"%d" % listed))
            total = _to_integer(count.decode())
        if total and not listed and "deleted" in given:
            why = say("Without --prev-kv, etcdctl del prints no keys or values.")
            raise file_error(line, why)
        last = self._latest or _Response()
        is_next_page = (total, revision) == (last.total - last.listed, last.revision)
        if not is_next_page:
            self._check_count()
        if given.get("more") == b"true" and total == listed:
            why = say("The dump says that more keys follow.")
            self.doubts.add(line, why, INCOMPLETE)
        self._latest = response._replace(total=total)

    def _check_count(self) -> None:
        line, listed, total, _ = self._latest or _Response()
        if listed != total:
            why = say(
                "The dump has {listed} of the {total} keys that it counts, as after "
                "--limit or a filter.",
                listed=listed,
                total=total,
            )
            self.doubts.add(line, why, INCOMPLETE)

    def _from_etcdctl(self, members: Any, entry: Any) -> FileKey:
        texts = {"key": entry["key"], "value": entry.get("value")}
        if unknown := entry.keys() - other_files.ENTRY_FIELDS:
            why = say("The field {name} is unknown.", name=quote(min(unknown), 40))
            if "value" not in entry and any("val" in x.lower() for x in unknown):
                raise file_error(members.line, why)
            self.doubts.add(members.line, why)
        decoded = []
        for field, given in texts.items():
            text = "" if given is None else given
            try:
                decoded.append(_decode(text))
            except ValueError:
                why = say(
                    "This entry is not in Base64. If the dump was decoded, import the "
                    "original."
                )
                raise file_error(members.line, why) from None
            if text and not self._is_encoded.get(field):
                is_word = len(text) <= _MAX_WORD_LENGTH and not text.endswith("=")
                self._is_encoded[field] = (
                    not is_word or as_text(decoded[-1]) is not None
                )
        lease = _to_integer(entry.get("lease"))
        revision = _to_integer(entry.get("mod_revision"))
        if not decoded[0] or lease not in _INT64 or revision not in _INT64:
            raise ValueError
        return FileKey(decoded[0], decoded[1], lease, revision)

    def _from_map(self, members: Any, line: int, name: str, value: Any) -> FileKey:
        if len(self._names) <= other_files.MAX_SHAPE_FIELDS:
            self._names.add(name)
        key, lease = self._read_key(line, name), None
        if isinstance(value, dict | list):
            self._has_list |= isinstance(value, list)
            names = value.keys() - {"lease"} if isinstance(value, dict) else set()
            is_export = len(names) == 1 and names <= _VALUE_FIELDS
            if self._options.nested_json and self.format == FileFormat.JSON:
                if is_export:
                    self.doubts.add(line, _EXPORT_AS_TEXT)
                return FileKey(key, members.source.encode())
            if not is_export:
                other_files.check_names(self._names, has_list=self._has_list)
                raise file_error(line, self._explain_nested(name, value))
            lease = dict(value).get("lease")
            if "value_base64" in names:
                return FileKey(key, _decode(dict(value)["value_base64"]), _flag(lease))
            if lease is None:
                why = say("Only the field value of this structure is written.")
                self.doubts.add(line, why)
            value = dict(value)["value"]
        return FileKey(key, self._read_value(line, value), _flag(lease))

    def _explain_nested(self, name: str, value: Any) -> Text:
        if self.format == FileFormat.ETCDCTL:
            return _UNKNOWN_FIELD
        if not _SEPARATOR.search(name) and other_dumps.holds_keys(value):
            return _OTHER_DUMP
        return _NESTED if self.format == FileFormat.JSON else NOT_TEXT

    def _read_key(self, line: int, name: str) -> bytes:
        if not name:
            raise file_error(line, say("A key cannot be empty."))
        self._has_folders = self._has_folders or bool(_SEPARATOR.search(name))
        if not name.isprintable() or name != name.strip() or UNREADABLE in name:
            why = say("The key has an invisible or a replaced character.")
            self.doubts.add(line, why)
        literal = name.encode()  # fails for half of a surrogate pair
        key = literal if self._options.literal_keys else key_from_text(name)
        if key != literal:
            why = say(
                "A backslash in the key is read as an escape, as the panel's exports "
                "mean it. For another tool's file, take keys literally (literal_keys)."
            )
            self.doubts.add(line, why)
        return key

    def _read_value(self, line: int, value: str | None) -> bytes:
        if value is None:
            self.doubts.add(line, say("null is written as an empty value."))
            return b""
        if UNREADABLE in value:
            why = say(
                "The value has the character U+FFFD, with which tools such as jq "
                "replace binary data. It may be damaged."
            )
            self.doubts.add(line, why)
        if _WINDOWS_PATH.match(value):
            why = say("A backslash in this path is read as an escape. Double it.")
            self.doubts.add(line, why)
        return str.encode(value)


def is_rounded(cluster_id: str) -> bool:
    """Return whether an ID has the digits that jq 1.6 and JavaScript would print."""
    number = int(cluster_id or "0", 16)
    return number > 2**53 and _to_integer(repr(float(number))) == number


@contextmanager
def _translating_faults(get_line: Callable[[], Any]) -> Iterator[None]:
    try:
        yield
    except UnicodeDecodeError:
        raise
    except ValueError, TypeError, KeyError, ArithmeticError:
        raise _entry_error(get_line()) from None


def _from_dump(key: bytes, value: bytes, has_lease: int) -> FileKey:
    if not key:
        raise ValueError
    return FileKey(key, value, int(has_lease))


def _to_integer(text: str | None) -> int:
    """Read an ID, which jq may have written with an exponent."""
    number = Decimal(text or 0)
    if not abs(number) < 10**20 or number != int(number):
        raise ValueError
    return int(number)


def _flag(lease: str | None) -> int:
    """A map does not name its cluster, so the lease's ID is of no use."""
    return int(lease not in (None, "", "0"))


def _decode(text: str) -> bytes:
    return base64.b64decode(str.replace(text, "\n", ""), validate=True)


def _entry_error(line: int) -> SpecError:
    return file_error(line, say("This entry is incomplete, or is wrongly encoded."))
