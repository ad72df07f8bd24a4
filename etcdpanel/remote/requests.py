"""Answer the panel's requests for input and files with this machine's terminal."""

import base64
from collections.abc import Callable, Generator, Iterator, Mapping
from typing import Any

from clusters.management.terminal.local import LocalTerminal
from etcdpanel.remote.errors import ClientError
from etcdpanel.remote.permissions import Permissions


class RequestHandler:
    """Does what `Permissions` allows. `receive_file` yields a file from the panel."""

    def __init__(
        self, permissions: Permissions, receive_file: Callable[[], Iterator[bytes]]
    ) -> None:
        self._permissions = permissions
        self._receive_file = receive_file
        self._terminal = LocalTerminal()
        self._file: Generator[bytes] | None = None

    def answer(self, method: str, arguments: Mapping[str, Any]) -> object:
        """Return the value of the reply; raise OSError for its error."""
        methods: dict[str, Callable[..., object]] = {
            "read_line": self._terminal.read_line,
            "read_password": self._read_password,
            "etcdctl_variables": self._etcdctl_variables,
            "inspect": self._inspect,
            "open_file": self._open_file,
            "read_chunk": self._read_chunk,
            "write_file": self._write_file,
            "write_files": self._write_files,
        }
        if method not in methods:
            raise ClientError(
                "This client is too old for the panel.",
                "Install the panel's version of etcdpanel.",
                code="client_too_old",
            )
        return methods[method](**arguments)

    def close_file(self) -> None:
        """Stop reading the open file, and remove its progress bar."""
        if self._file is not None:
            self._file.close()
            self._file = None

    def _read_password(self, prompt: str) -> str:
        try:
            return self._terminal.read_password(prompt)
        except EOFError:
            return ""

    def _etcdctl_variables(self) -> dict[str, str]:
        self._permissions.require_variables()
        return self._terminal.etcdctl_variables()

    def _inspect(self, path: str) -> dict[str, object]:
        self._permissions.require_inspect(path)
        return self._terminal.inspect(path)._asdict()

    def _open_file(self, path: str, max_bytes: int | None) -> None:
        self.close_file()
        self._permissions.require_read(path or ".")
        self._file = self._terminal.read_file(path, max_bytes)

    def _read_chunk(self) -> str:
        return base64.b64encode(next(self._file, b"") if self._file else b"").decode()

    def _write_file(self, path: str, size: int, *, private: bool = False) -> None:
        self._permissions.require_write(path)
        self._terminal.write_file(path, self._receive_file(), size, is_private=private)

    def _write_files(
        self, folder: str, files: Mapping[str, str], *, private: bool
    ) -> None:
        self._permissions.require_write_into(folder, files)
        self._terminal.write_files(folder, files, is_private=private)
