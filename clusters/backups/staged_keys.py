"""The keys of an import, staged as a private SQLite file in the snapshot folder.

The web process and all workers share that folder. A file is complete before its name is
known to anyone else, and is never changed, so it needs no locks.
"""

import json
import sqlite3
import tempfile
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import IO

from clusters.core.backups.key_import import ImportOptions, file_gone_error
from clusters.core.closing import Closing
from clusters.core.errors import BackendError, Problem, SpecError
from clusters.core.keyspace.doubts import warning
from clusters.core.keyspace.encoding import common_prefix, key_to_text, prefix_end
from clusters.core.keyspace.import_formats import FileFormat, FileKey, KeyFile
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import Text, quote, say
from clusters.disk import make_folder, sync_folder, translate_os_errors
from clusters.etcd_files.file_types import diagnose_key_file

LIFETIME_SECONDS = 3600
_MAX_BATCH_KEYS = 1000
_MAX_BATCH_BYTES = 4 << 20
_SCHEMA = """
PRAGMA journal_mode = OFF;
CREATE TABLE keys (key BLOB PRIMARY KEY, value, lease, mod_revision);
CREATE TABLE source (cluster_id, name, format, doubts);
"""


class KeyStaging:
    """The staged imports of one snapshot folder."""

    def __init__(self, root: Path) -> None:
        self._folder = root / ".imports"

    def receive(self) -> IO[bytes]:
        """Return a file without a name, for the upload."""
        with translate_os_errors(self._folder):
            make_folder(self._folder)
            return tempfile.TemporaryFile(dir=self._folder)

    def store(self, name: str, file: KeyFile, source: str, *, is_copy: bool) -> None:
        """Parse and stage a file. `source` is its hash, or a copy's cluster."""
        path = self._folder / name
        try:
            with translate_os_errors(self._folder):
                path.touch(mode=0o600, exist_ok=False)
                _write(path, file, source, is_copy=is_copy)
                sync_folder(self._folder)
        except BaseException:
            self.discard(name)
            raise

    def open(self, name: str, options: ImportOptions) -> StagedKeys:
        try:
            return StagedKeys(self._folder / name, *options.prefixes)
        except sqlite3.Error as error:
            raise file_gone_error() from error

    def discard(self, name: str) -> None:
        with suppress(OSError):  # left for `expire`
            (self._folder / name).unlink()

    def list_names(self, pattern: str = "*", min_age: float = 0) -> list[str]:
        """Return the files that are at least `min_age` seconds old, newest first."""
        ages = {}
        for path in self._folder.glob(pattern):
            with suppress(FileNotFoundError):
                ages[path.name] = max(time.time() - path.stat().st_mtime, 0)
        return sorted((n for n in ages if ages[n] >= min_age), key=ages.__getitem__)

    def expire(self, get_in_use: Callable[[], Collection[str]]) -> None:
        for name in self.list_names(min_age=LIFETIME_SECONDS):
            if name not in get_in_use():
                self.discard(name)


def _connect(path: Path, options: str) -> sqlite3.Connection:
    uri = f"{path.absolute().as_uri()}?{options}"
    return sqlite3.connect(uri, uri=True, check_same_thread=False)


def _write(path: Path, file: KeyFile, source: str, *, is_copy: bool) -> None:
    latest = FileKey(b"", b"")
    try:
        with closing(_connect(path, "nolock=1")) as database, database:
            database.executescript(_SCHEMA)
            rows = (latest := each for each in file)
            database.executemany("INSERT INTO keys VALUES (?, ?, ?, ?)", rows)
            doubts = [
                (each.code, each.text.as_json(), each.is_advisory)
                for each in (() if is_copy else file.doubts.to_problems())
            ]
            kind = FileFormat.COPY if is_copy else file.format
            row = (file.cluster_id, source, kind.value, json.dumps(doubts))
            database.execute("INSERT INTO source VALUES (?, ?, ?, ?)", row)
    except SpecError as error:
        raise diagnose_key_file(file.head) or error from None
    except sqlite3.IntegrityError:
        key = quote(key_to_text(latest.key)[:200])
        text = say("The file has the key {key} more than once.", key=key)
        raise field_error("file", "duplicate_key", text) from None
    except sqlite3.OperationalError as error:
        raise BackendError(
            say("The file cannot be stored: {why}", why=quote(str(error))),
            code="disk_full",
            advice=say("Free up space on the disk with the panel's data folder."),
        ) from error
    if not latest.key:
        raise field_error("file", "key_file_empty", say("The file has no keys."))


class StagedKeys(Closing):
    """The staged keys with the prefix `old`, read with `new` in its place.

    `prefix` is all that they share then, and `first` is None if there are none.
    """

    def __init__(self, path: Path, old: bytes, new: bytes) -> None:
        self._database = _connect(path, "mode=ro&immutable=1")
        self._old, self._new = old, new
        source = self._database.execute("SELECT * FROM source").fetchone()
        self.cluster_id: str = source[0]
        self.source: str = source[1]
        # An earlier release staged neither.
        self.format: str = source[2] if source[2:] else FileFormat.ETCDCTL
        self._doubts: str = source[3] if source[3:] else "[]"
        ends = [
            self._select("key", b"", None, f"ORDER BY key {order} LIMIT 1").fetchone()
            for order in ("ASC", "DESC")
        ]
        keys = [self._rename(row[0]) for row in ends if row]
        self.first = keys[0] if keys else None
        self.last = keys[-1] if keys else b""
        self.is_one_key = len(set(keys)) == 1
        self.prefix: bytes = common_prefix(keys)

    @property
    def is_copy(self) -> bool:
        return self.format == FileFormat.COPY

    @property
    def doubts(self) -> list[Problem]:
        return [
            warning(code, Text.from_json(text), is_advisory=is_advisory)
            for code, text, is_advisory in json.loads(self._doubts)
        ]

    def index(self) -> Iterator[None]:
        """Do nothing: unlike a snapshot, the file is in key order."""
        return iter(())

    def read(self, start: bytes, end: bytes | None) -> list[FileKey]:
        """Return the first few keys from `start` up to `end`."""
        found, total = [], 0
        with closing(self._select("*", start, end, "ORDER BY key")) as rows:
            for key, *rest in rows:
                found.append(FileKey(self._rename(key), *rest))
                total += len(found[-1].value)
                if total >= _MAX_BATCH_BYTES or len(found) == _MAX_BATCH_KEYS:
                    break
        return found

    def count(self, start: bytes = b"") -> int:
        return int(self._select("count(*)", start, None).fetchone()[0])

    def has_values(self) -> bool:
        rest = "AND length(value) LIMIT 1"
        return self._select("1", b"", None, rest).fetchone() is not None

    def find_larger(self, size: int) -> tuple[int, bytes]:
        """Count the keys whose conditional put exceeds `size`, and return the first."""
        size -= 2 * (len(self._new) - len(self._old))
        rest = f"AND 2 * length(key) + length(value) > {size:d}"
        count, first = self._select("count(*), min(key)", b"", None, rest).fetchone()
        return count, self._rename(first or b"")

    def find_longer(self, length: int) -> tuple[int, bytes]:
        """Count the keys whose names exceed `length` bytes, and return the first."""
        rest = f"AND length(key) > {length - len(self._new) + len(self._old):d}"
        count, first = self._select("count(*), min(key)", b"", None, rest).fetchone()
        return count, self._rename(first or b"")

    def has_old_prefix(self, prefix: bytes) -> bool:
        """Return whether a key's name in the file has this prefix."""
        if not (prefix.startswith(self._old) or self._old.startswith(prefix)):
            return False
        start = self._rename(prefix)
        row = self._select("key", start, None, "ORDER BY key LIMIT 1").fetchone()
        return bool(row and row[0].startswith(prefix))

    def get_old_key(self, key: bytes) -> bytes:
        """Return the name that a key has in the file."""
        return self._old + key[len(self._new) :]

    def close(self) -> None:
        self._database.close()

    def _rename(self, key: bytes) -> bytes:
        return self._new + key[len(self._old) :]

    def _select(
        self, columns: str, start: bytes, end: bytes | None, rest: str = ""
    ) -> sqlite3.Cursor:
        # SQLite uses only one upper bound to end its search of the index.
        low, high = self._to_bound(start), self._to_bound(end)
        condition = "key >= :low" if high is None else "key >= :low AND key < :high"
        query = f"SELECT {columns} FROM keys WHERE {condition} {rest}"  # noqa: S608 (constants)
        return self._database.execute(query, {"low": low, "high": high})

    def _to_bound(self, key: bytes | None) -> bytes | None:
        """Return the same position among the file's keys; None is after all."""
        if key is not None and (key < self._new or key.startswith(self._new)):
            return self.get_old_key(max(key, self._new))
        return prefix_end(self._old) if self._old.strip(b"\xff") else None
