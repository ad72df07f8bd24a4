"""This process's terminal, used by local commands and by the remote client."""

import errno
import io
import os
import select
import shutil
import sys
import tempfile
import time
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import IO, Any

from clusters.core.byte_order import get_marked_encoding
from clusters.disk import sync_folder
from clusters.etcd_files.member_files import is_locked
from clusters.management.terminal.interface import (
    CHUNK_BYTES,
    STANDARD_INPUT,
    PathStatus,
)
from clusters.management.terminal.keyboard import (
    getpass,
    read_hidden_text,
    read_typed_line,
)
from clusters.management.terminal.transfer_bar import with_progress

_HIDDEN_INPUT = "The input is not shown. End it with Enter and Ctrl-D: "


def _find_input_terminal() -> int | None:
    is_terminal = isinstance(sys.stdin, io.TextIOWrapper) and sys.stdin.isatty()
    return sys.stdin.fileno() if is_terminal else None


def read_input_line() -> str:
    """Read a line of standard input, in the encoding that a redirected file marks."""
    stream = sys.stdin
    if isinstance(stream, io.TextIOWrapper):
        if stream.isatty():
            return _read_answer(stream.fileno()).decode(stream.encoding, "replace")
        peek = getattr(stream.buffer, "peek", None)
        encoding = get_marked_encoding(peek(4)) if peek else "utf-8"
        if encoding != "utf-8":
            stream.reconfigure(encoding=encoding, errors="replace")
    return stream.readline()


def _read_answer(terminal: int) -> bytes:
    line = b""
    try:
        line = read_typed_line(terminal)
    finally:
        if not line.endswith(b"\n") and sys.stderr.isatty():  # after Ctrl-C or Ctrl-D
            sys.stderr.write("\n")
    return line


class LocalTerminal:
    """Implements `Terminal` with this process's streams, files and environment."""

    is_in_web_process = False
    writes_private_files = True
    has_token = False
    uid: int | None = None

    def is_interactive(self) -> bool:
        return bool(sys.stdin and sys.stdin.isatty())

    def columns(self) -> int:
        return shutil.get_terminal_size().columns

    def locale(self) -> str:
        names = ("LC_ALL", "LC_MESSAGES", "LANG")
        return next(filter(None, map(os.environ.get, names)), "")

    def search_path(self) -> str | None:
        return None

    def etcdctl_variables(self) -> dict[str, str]:
        return {k: v for k, v in os.environ.items() if k.startswith("ETCDCTL_")}

    def read_line(self) -> str:
        return read_input_line()

    def read_password(self, prompt: str) -> str:
        return getpass(prompt)

    def inspect(self, path: str) -> PathStatus:
        found = Path(path)
        is_file = found.is_file()
        return PathStatus(
            exists=os.path.lexists(found),
            is_dir=found.is_dir(),
            is_file=is_file,
            is_readable=os.access(found, os.R_OK),
            # Opening and closing a pipe would end its writer.
            is_locked=is_file and is_locked(found),
            size=found.stat().st_size if is_file else None,
        )

    def read_file(self, path: str, max_bytes: int | None = None) -> Generator[bytes]:
        if path == STANDARD_INPUT and (terminal := _find_input_terminal()) is not None:
            # Any file may hold a secret: a key, or a password in a Compose file.
            text = read_hidden_text(terminal, _HIDDEN_INPUT)
            yield from _read(io.BytesIO(text.encode()), max_bytes, 0)
            return
        if path == STANDARD_INPUT:
            # A replaced stdin, such as a StringIO, has no binary buffer.
            yield from _read(getattr(sys.stdin, "buffer", sys.stdin), max_bytes, 0)
            return
        with Path(path).open("rb") as file:
            yield from _read(file, max_bytes, os.fstat(file.fileno()).st_size)

    def write_file(
        self, path: str, chunks: Iterable[bytes], size: int, *, is_private: bool = False
    ) -> None:
        target = Path(path)
        with closing(with_progress(chunks, size)) as shown:
            if target.exists() and not _can_replace(target):
                _overwrite(target, shown)
                return
            try:
                _replace(target.resolve(), shown, is_private=is_private)
            except OSError as error:
                if error.filename:  # not the temporary file's name
                    raise OSError(error.errno, error.strerror, path) from error
                raise

    def write_files(
        self, folder: str, files: Mapping[str, str], *, is_private: bool
    ) -> None:
        mode = 0o700 if is_private else 0o777
        Path(folder).mkdir(mode=mode, parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder) as staging:
            for name, content in files.items():
                Path(staging, name).touch(mode=0o600 if is_private else 0o666)
                with Path(staging, name).open("w", encoding="utf-8") as file:
                    file.write(content)
                    file.flush()
                    os.fsync(file.fileno())  # the panel keeps no client's key
            for name in files:
                Path(staging, name).replace(Path(folder, name))
        _sync_entries(Path(folder))
        _sync_entries(Path(folder).absolute().parent)

    def wait(self, seconds: float) -> None:
        time.sleep(seconds)

    def is_output_closed(self) -> bool:
        # Writes do not show it: commands ignore broken pipes.
        poller = select.poll()
        try:
            poller.register(sys.stdout.fileno(), 0)
        except OSError, AttributeError:  # not a file
            return False
        return any(events & ~select.POLLNVAL for _fd, events in poller.poll(0))


def _read(file: IO[Any], max_bytes: int | None, size: int) -> Iterator[bytes]:
    if max_bytes is None:
        return with_progress(_chunks(file, sys.maxsize), size)
    return _chunks(file, max_bytes)


def _chunks(file: IO[Any], remaining: int) -> Iterator[bytes]:
    while remaining > 0:
        wanted = min(remaining, CHUNK_BYTES)
        chunk = file.read(wanted)
        if chunk:
            yield chunk.encode() if isinstance(chunk, str) else chunk
        if len(chunk) < wanted:
            return
        remaining -= len(chunk)


def _can_replace(target: Path) -> bool:
    """Exclude a device, a pipe, and a file in a folder that is not writable."""
    return target.is_file() and os.access(target.resolve().parent, os.W_OK)


def _overwrite(target: Path, chunks: Iterable[bytes]) -> None:
    with target.open("wb") as file:
        file.writelines(chunks)
        if target.is_file():  # a device or a pipe cannot be synced
            file.flush()
            os.fsync(file.fileno())


def _replace(target: Path, chunks: Iterable[bytes], *, is_private: bool) -> None:
    """Write beside the target, so that a failure keeps an earlier file."""
    partial = target.with_name(f".etcdpanel-{os.urandom(8).hex()}.part")
    mode = 0o600 if is_private else 0o666
    try:
        with open(
            partial, "xb", opener=lambda p, flags: os.open(p, flags, mode)
        ) as file:
            if target.exists():
                # A private file may be shared with a group, but not with everyone.
                partial.chmod(target.stat().st_mode & (0o770 if is_private else 0o777))
            file.writelines(chunks)
            file.flush()
            os.fsync(file.fileno())
        try:
            partial.replace(target)
        except OSError as error:
            if error.errno != errno.EBUSY:  # a file that is mounted into a container
                raise
            with partial.open("rb") as written:
                _overwrite(target, _chunks(written, sys.maxsize))
    finally:
        partial.unlink(missing_ok=True)
    _sync_entries(target.parent)


def _sync_entries(folder: Path) -> None:
    with suppress(OSError):  # the user's folder may be unreadable, or on a share
        sync_folder(folder)
