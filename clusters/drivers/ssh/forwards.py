"""Local Unix sockets that lead to ports and sockets on a host.

The listeners are independent of the SSH connection: each client gets a channel on the
link that is current at that time. Everything here runs in the event loop's thread.
"""

import asyncio
import functools
import hashlib
import select
from contextlib import suppress
from pathlib import Path

import asyncssh

from clusters.core.errors import BackendError
from clusters.drivers.ssh import errors
from clusters.drivers.ssh.link import Dialer, Link
from clusters.drivers.ssh.login import is_prohibited
from clusters.drivers.ssh.loop import spawn
from clusters.drivers.ssh.socket_folder import SocketFolder
from clusters.drivers.ssh.values import Target, format_target

OPEN_SECONDS = 5.0

_CHUNK_BYTES = 256 * 1024
_STREAM_ERRORS = (asyncssh.Error, OSError)

_Reader = asyncssh.SSHReader[bytes]
_Writer = asyncssh.SSHWriter[bytes]


class Forwards:
    """The forwards of one host."""

    def __init__(self, dialer: Dialer) -> None:
        self._dialer = dialer
        self._folder: SocketFolder | None = None
        self._listeners: dict[Target, asyncio.Server] = {}
        self._lock = asyncio.Lock()
        self.paths: dict[Target, Path] = {}

    async def listen(self, target: Target) -> Path:
        """Return the target's socket, creating it if it is new or was deleted."""
        async with self._lock:
            if self._folder is not None and not self._folder.path.is_dir():
                self.close()
            self._folder = self._folder or SocketFolder()
            path = self._folder.path / _socket_name(target)
            if not path.is_socket():
                if old := self._listeners.get(target):
                    old.close()
                serve = functools.partial(self._accept, target)
                self._listeners[target] = await asyncio.start_unix_server(serve, path)
            self.paths[target] = path
            return path

    async def check(self, target: Target, seconds: float | None) -> None:
        """Open and close a channel; raise BackendError if it cannot be opened."""
        try:
            async with asyncio.timeout(seconds):
                _link, _reader, writer = await self._open(target)
        except TimeoutError as error:
            raise errors.timeout_error(self._dialer.server) from error
        writer.close()

    def close(self) -> None:
        """Stop listening and remove the sockets. Established streams continue."""
        for listener in self._listeners.values():
            listener.close()
        self._listeners.clear()
        self.remove_sockets()

    def remove_sockets(self) -> None:
        """Remove the folder. Unlike the other methods, this works in any thread."""
        self.paths.clear()
        folder, self._folder = self._folder, None
        if folder is not None:
            folder.remove()

    def _accept(
        self, target: Target, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        spawn(self._serve(target, reader, writer))

    async def _serve(
        self, target: Target, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        try:
            link, remote_reader, remote_writer = await self._open(target)
        except BackendError:
            writer.close()
            return
        with link.in_use():
            sending = spawn(_send(reader, writer, remote_writer))
            closing = spawn(remote_writer.wait_closed())
            with suppress(*_STREAM_ERRORS):
                await _copy(remote_reader, writer)
                await asyncio.wait(
                    (sending, closing), return_when=asyncio.FIRST_COMPLETED
                )
            sending.cancel()
            closing.cancel()
            remote_writer.close()
            writer.close()

    async def _open(self, target: Target) -> tuple[Link, _Reader, _Writer]:
        """Open a channel, on a new connection if the current one proves to be lost."""
        server = self._dialer.server
        for _attempt in range(2):
            link = await self._dialer.get_link()
            opening = spawn(_open_channel(link, target))
            try:
                with link.in_use():
                    streams = await asyncio.wait_for(
                        asyncio.shield(opening), OPEN_SECONDS
                    )
            except asyncio.CancelledError:
                opening.add_done_callback(_close_late_channel)
                raise
            except TimeoutError as error:
                opening.add_done_callback(_close_late_channel)
                raise errors.timeout_error(server) from error
            except _STREAM_ERRORS as error:
                if is_prohibited(error):
                    # A corrected sshd_config applies only to a new login.
                    self._dialer.renew()
                    raise errors.forwarding_disabled_error(server) from error
                if not link.is_closed:
                    raise errors.forward_error(server, target, str(error)) from error
            else:
                return link, *streams
        raise errors.connection_lost_error(server)


def _socket_name(target: Target) -> str:
    if isinstance(target, str):
        return hashlib.sha256(target.encode()).hexdigest()[:16]
    return format_target(target)


async def _open_channel(link: Link, target: Target) -> tuple[_Reader, _Writer]:
    if isinstance(target, str):
        return await link.connection.open_unix_connection(target)
    return await link.connection.open_connection(*target)


def _close_late_channel(opening: asyncio.Task[tuple[_Reader, _Writer]]) -> None:
    if not opening.cancelled() and opening.exception() is None:
        opening.result()[1].close()


async def _send(
    reader: asyncio.StreamReader, client: asyncio.StreamWriter, remote: _Writer
) -> None:
    """Copy the client's data, and close the channel if the client is gone.

    A frozen server would never close it. A client that has only stopped sending still
    gets its response.
    """
    with suppress(*_STREAM_ERRORS):
        await _copy(reader, remote)
    if client.is_closing() or _has_hung_up(client):
        remote.close()


def _has_hung_up(client: asyncio.StreamWriter) -> bool:
    poll = select.poll()
    poll.register(client.get_extra_info("socket"), select.POLLHUP)
    return bool(poll.poll(0))


async def _copy(
    reader: asyncio.StreamReader | _Reader, writer: asyncio.StreamWriter | _Writer
) -> None:
    """Copy one direction, passing on its end so that the other can continue."""
    while chunk := await reader.read(_CHUNK_BYTES):
        writer.write(chunk)
        await writer.drain()
    writer.write_eof()
