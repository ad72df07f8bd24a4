"""The file format of a panel archive.

The first line is `etcdpanel-archive FORMAT KEY`, where KEY is an age identity that is
encrypted with the passphrase, in Base64. The rest is an age file for that identity,
with gzip-compressed JSON Lines. The two parts are separate because the age library
cannot stream with a passphrase, and because the panel does not keep the passphrase of
a destination.
"""

import base64
import gzip
import json
import os
import tempfile
import zlib
from collections.abc import Generator, Iterable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from io import BufferedReader
from pathlib import Path
from typing import IO, Any

from clusters.backups.encryption import (
    ChunkReader,
    decrypt_stream,
    encrypt_stream,
    unlock_identity,
)
from clusters.core.errors import BackendError, PanelError
from clusters.core.text import say
from clusters.disk import exists, sync_folder

FORMAT = 1
_MAGIC = b"etcdpanel-archive "
_MAX_FIRST_LINE_BYTES = 4096
_CHUNK_BYTES = 1 << 20
_GZIP_WINDOW_BITS = 31


def write_archive(
    file: IO[bytes], records: Iterable[Any], identity: str, locked_identity: bytes
) -> None:
    """Write the records, holding one of them in memory at a time."""
    file.write(b"%b%d %b\n" % (_MAGIC, FORMAT, base64.b64encode(locked_identity)))
    file.writelines(encrypt_stream(_compress(records), identity))
    file.flush()


@contextmanager
def replace_archive(path: Path) -> Iterator[IO[bytes]]:
    """Yield a private file that replaces `path` once it is complete and on disk."""
    if exists(path) and not _is_replaceable(path):
        raise PanelError(
            say("{path} exists and is not a panel archive.", path=str(path)),
            code="file_exists",
            advice=say("Choose another file name."),
        )
    path = path.resolve()
    with tempfile.NamedTemporaryFile(
        dir=path.parent, prefix=".etcdpanel-", suffix=".part", delete=False
    ) as file:
        try:
            yield file
            os.fsync(file.fileno())
            Path(file.name).replace(path)
        finally:
            Path(file.name).unlink(missing_ok=True)
    sync_folder(path.parent)


def read_chunks(file: IO[bytes]) -> Iterator[bytes]:
    return iter(partial(file.read, _CHUNK_BYTES), b"")


class ArchiveReader:
    """Reads a seekable archive, which the constructor checks to its last byte."""

    def __init__(self, file: IO[bytes], passphrase: str) -> None:
        self._file = file
        file.seek(0)
        self._identity = _unlock(file.readline(_MAX_FIRST_LINE_BYTES), passphrase)
        self._start = file.tell()
        for _line in self._lines():
            pass

    def records(self) -> Generator[Any]:
        with closing(self._lines()) as lines:
            yield from map(json.loads, lines)

    def _lines(self) -> Generator[bytes]:
        self._file.seek(self._start)
        chunks = decrypt_stream(read_chunks(self._file), self._identity)
        try:
            with closing(chunks):
                yield from gzip.GzipFile(fileobj=BufferedReader(ChunkReader(chunks)))
        except (BackendError, EOFError, OSError, zlib.error) as error:
            raise _damaged_error() from error


def _compress(records: Iterable[Any]) -> Iterator[bytes]:
    compressor = zlib.compressobj(wbits=_GZIP_WINDOW_BITS)
    for record in records:
        yield compressor.compress(f"{json.dumps(record)}\n".encode())
    yield compressor.flush()


def _is_replaceable(path: Path) -> bool:
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(len(_MAGIC)) in {_MAGIC, b""}


def _unlock(first_line: bytes, passphrase: str) -> str:
    if not first_line.startswith(_MAGIC):
        raise PanelError(
            say("This file is not a panel archive."),
            code="not_an_archive",
            advice=say("Use a file that etcdpanel panel backup wrote."),
        )
    number, _space, key = first_line.removeprefix(_MAGIC).partition(b" ")
    if number.isdigit() and int(number) > FORMAT:
        raise PanelError(
            say("A newer version of the panel wrote this archive."),
            code="archive_too_new",
            advice=say("Upgrade etcdpanel, and restore it again."),
        )
    if not key.endswith(b"\n"):
        raise _damaged_error()
    try:
        return unlock_identity(base64.b64decode(key), passphrase)
    except ValueError as error:
        raise _damaged_error() from error
    except BackendError as error:
        if error.code == "passphrase_wrong":
            text = say("The passphrase does not decrypt this archive.")
            raise PanelError(text, code=error.code) from error
        advice = say("Try again when the machine is less busy.")
        raise PanelError(error.text, code=error.code, advice=advice) from error


def _damaged_error() -> PanelError:
    return PanelError(
        say("The archive is incomplete or damaged."),
        code="archive_damaged",
        advice=say("Copy it again, or restore an earlier one."),
    )
