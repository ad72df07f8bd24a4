"""The terminal of a remote client: each use is a request that the client answers."""

import base64
import binascii
import io
from collections.abc import Callable, Generator, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from clusters.management.remote.channel import Channel
from clusters.management.terminal.interface import CHUNK_BYTES, PathStatus


class InvalidReplyError(Exception):
    """The client's reply does not fit the request."""


@dataclass(frozen=True, kw_only=True, slots=True)
class TerminalSettings:
    """What the client says about its terminal when it starts a command."""

    stdin_tty: bool = False
    stdout_tty: bool = False
    stderr_tty: bool = False
    columns: int = 80
    locale: str = ""
    writes_private_files: bool = True
    # Only the home's socket sets these.
    has_token: bool = True
    uid: int | None = None
    search_path: str | None = None


class RemoteOutput(io.TextIOBase):
    """The client's standard output or standard error."""

    def __init__(self, channel: Channel, name: str, *, is_tty: bool) -> None:
        self._channel = channel
        self._name = name
        self._is_tty = is_tty

    def write(self, text: str, /) -> int:
        for start in range(0, len(text), CHUNK_BYTES):
            self._channel.send(self._name, text=text[start : start + CHUNK_BYTES])
        return len(text)

    def isatty(self) -> bool:
        return self._is_tty


class RemoteTerminal:
    """Implements `Terminal` over a channel.

    `check_access` closes the channel if the token has lost its rights.
    """

    is_in_web_process = True

    def __init__(
        self,
        channel: Channel,
        settings: TerminalSettings,
        check_access: Callable[[], None],
    ) -> None:
        self.has_token = settings.has_token
        self.uid = settings.uid
        self.writes_private_files = settings.writes_private_files
        self._channel = channel
        self._settings = settings
        self._check_access = check_access

    def is_interactive(self) -> bool:
        return self._settings.stdin_tty

    def columns(self) -> int:
        return self._settings.columns

    def locale(self) -> str:
        return self._settings.locale

    def search_path(self) -> str | None:
        return self._settings.search_path

    def etcdctl_variables(self) -> dict[str, str]:
        found = self._call(dict, "etcdctl_variables")
        return {name: _expect(str, value) for name, value in found.items()}

    def read_line(self) -> str:
        return self._call(str, "read_line")

    def read_password(self, prompt: str) -> str:
        return self._call(str, "read_password", prompt=prompt)

    def inspect(self, path: str) -> PathStatus:
        found = self._call(dict, "inspect", path=path)
        flags = {x: bool(found.get(x)) for x in PathStatus._fields if x != "size"}
        size = found.get("size")
        return PathStatus(**flags, size=size if isinstance(size, int) else None)

    def read_file(self, path: str, max_bytes: int | None = None) -> Generator[bytes]:
        self._call(object, "open_file", path=path, max_bytes=max_bytes)
        received = 0
        while encoded := self._call(str, "read_chunk"):
            try:
                chunk = base64.b64decode(encoded, validate=True)
            except (binascii.Error, ValueError) as error:
                raise InvalidReplyError from error
            received += len(chunk)
            if max_bytes is not None and received > max_bytes:
                raise InvalidReplyError
            yield chunk

    def write_file(
        self, path: str, chunks: Iterable[bytes], size: int, *, is_private: bool = False
    ) -> None:
        mode = {"private": True} if is_private else {}  # earlier clients refuse it
        self._channel.request("write_file", path=path, size=size, **mode)
        is_complete = False
        try:
            for chunk in chunks:
                self.wait(0)
                if self._channel.has_reply:  # an error
                    break
                self._channel.send("chunk", data=base64.b64encode(chunk).decode())
            else:
                is_complete = True
        finally:
            self._channel.send("end_of_file", complete=is_complete)
        self._receive(object)

    def write_files(
        self, folder: str, files: Mapping[str, str], *, is_private: bool
    ) -> None:
        self._call(
            object, "write_files", folder=folder, files=dict(files), private=is_private
        )

    def wait(self, seconds: float) -> None:
        self._channel.pause(seconds)
        self._check_access()
        self._channel.pause(0)

    def is_output_closed(self) -> bool:
        self.wait(0)
        return self._channel.is_output_closed

    def _call[Value](self, kind: type[Value], method: str, **arguments: Any) -> Value:
        self._channel.request(method, **arguments)
        return self._receive(kind)

    def _receive[Value](self, kind: type[Value]) -> Value:
        reply = self._channel.await_reply()
        self.wait(0)  # a prompt may have been open for minutes
        if not reply["error"]:
            return _expect(kind, reply["value"])
        match reply["value"]:
            case {"permission_denied": str(reason)} if not self.has_token:
                raise PermissionError(reason)
            case _:
                raise OSError(reply["error"])


def _expect[Value](kind: type[Value], value: object) -> Value:
    if not isinstance(value, kind):
        raise InvalidReplyError
    return value
