"""Read the lines that are typed at a terminal, shown or hidden."""

import errno
import os
import select
import signal
import sys
import termios
import threading
from contextlib import ExitStack, suppress
from functools import partial
from getpass import getpass as standard_getpass
from typing import Any

from clusters.management.terminal.encoding import get_terminal_encoding

_SIGNAL_CHECK_SECONDS = 0.2
_DISCARD_INPUT = termios.TCSAFLUSH | getattr(termios, "TCSASOFT", 0)
_LOCAL_FLAGS, _CHARACTERS = 3, 6  # positions in a terminal's modes
# What was pasted after a secret. Left in the terminal, it could reach the shell.
_unread = bytearray()


def read_typed_line(terminal: int) -> bytes:
    """Python handles a signal that arrives just before a blocking read only after it.

    So this waits with a timeout. It buffers nothing, because `select` would not see it.
    """
    line = bytearray()
    while not line.endswith(b"\n"):
        if select.select([terminal], [], [], _SIGNAL_CHECK_SECONDS)[0]:
            if not (byte := os.read(terminal, 1)):
                break
            line += byte
    return bytes(line)


def getpass(prompt: str = "Password: ") -> str:
    """Prompt like Python's `getpass`, but keep the input hidden after Ctrl-Z."""
    with ExitStack() as stack:
        try:
            keys, screen = _open_terminal(stack)
            modes = _hide_input(stack, keys, screen, prompt)
        except termios.error, AttributeError, ValueError:  # no terminal
            return standard_getpass(prompt)
        if b"\n" not in _unread:
            _unread.extend(read_typed_line(keys))
        if not _unread:
            raise EOFError
        line, _, rest = bytes(_unread).partition(b"\n")
        rest += _read_pending(keys, modes)
        # A pasted CR LF arrives as two line ends.
        _unread[:] = rest.lstrip(b"\n") if rest.strip() else b""
    return line.decode(get_terminal_encoding())


def read_hidden_text(keys: int, prompt: str) -> str:
    """Return all lines up to Ctrl-D, such as a pasted key, without showing them."""
    with ExitStack() as stack:
        _hide_input(stack, keys, _open_terminal(stack)[1], prompt)
        lines = [read_typed_line(keys)]
        while lines[-1].endswith(b"\n"):
            lines.append(read_typed_line(keys))
    return b"".join(lines).decode(get_terminal_encoding())


def _hide_input(stack: ExitStack, keys: int, screen: int, prompt: str) -> list[Any]:
    """Prompt, and turn the echo off until the stack closes. Return the usual modes."""
    # A background job stops here, or it would save the shell editor's modes.
    termios.tcdrain(keys)
    modes = termios.tcgetattr(keys)
    stack.callback(_restore, keys, screen, modes)
    shown = prompt.encode(get_terminal_encoding(), "backslashreplace")
    ask = partial(_ask, keys, screen, modes, shown)
    if threading.current_thread() is threading.main_thread():
        # The shell turns the echo on when the job stops, and `fg` leaves it on.
        previous = signal.signal(signal.SIGCONT, lambda *_: ask(is_again=True))
        stack.callback(signal.signal, signal.SIGCONT, previous)
    ask(is_again=False)
    return modes


def _open_terminal(stack: ExitStack) -> tuple[int, int]:
    """Return the descriptors to read from and to write to."""
    try:
        terminal = os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY)
    except OSError:
        return sys.stdin.fileno(), sys.stderr.fileno()
    stack.callback(os.close, terminal)
    return terminal, terminal


def _ask(
    keys: int, screen: int, modes: list[Any], prompt: bytes, *, is_again: bool
) -> None:
    if is_again:
        _unread.clear()
    try:
        termios.tcsetattr(keys, _DISCARD_INPUT, _without(modes, termios.ECHO))
    except termios.error as error:
        # After `bg`, this call stops the job, and the next SIGCONT has already asked.
        if error.args[0] != errno.EINTR:
            raise
    else:
        os.write(screen, prompt)


def _read_pending(keys: int, modes: list[Any]) -> bytes:
    """Return what has arrived, even an unfinished line, without waiting."""
    raw = _without(modes, termios.ECHO | termios.ICANON)
    raw[_CHARACTERS][termios.VMIN] = raw[_CHARACTERS][termios.VTIME] = 0
    termios.tcsetattr(keys, termios.TCSANOW, raw)
    return os.read(keys, 4096).replace(b"\0", b"")  # Linux stores Ctrl-D as NUL


def _without(modes: list[Any], flags: int) -> list[Any]:
    changed: list[Any] = [*modes[:_CHARACTERS], list(modes[_CHARACTERS])]
    changed[_LOCAL_FLAGS] &= ~flags
    return changed


def _restore(keys: int, screen: int, modes: list[Any]) -> None:
    with suppress(termios.error, OSError):  # the terminal may have closed
        termios.tcsetattr(keys, _DISCARD_INPUT, modes)
        os.write(screen, b"\n")
