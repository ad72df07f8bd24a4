"""Read the lines that are typed at a terminal, shown or hidden."""

import errno
import locale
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
    encoding = locale.getpreferredencoding(do_setlocale=False)
    with ExitStack() as stack:
        try:
            keys, screen = _open_terminal(stack)
            # A background job stops here, or it would save the shell editor's modes.
            termios.tcdrain(keys)
            modes = termios.tcgetattr(keys)
        except termios.error, AttributeError, ValueError:  # no terminal
            return standard_getpass(prompt)
        stack.callback(_restore, keys, screen, modes)
        ask = partial(_ask, keys, screen, modes, prompt.encode(encoding, "replace"))
        if threading.current_thread() is threading.main_thread():
            # The shell turns the echo on when the job stops, and `fg` leaves it on.
            previous = signal.signal(signal.SIGCONT, lambda *_: ask(is_again=True))
            stack.callback(signal.signal, signal.SIGCONT, previous)
        ask(is_again=False)
        if b"\n" not in _unread:
            _unread.extend(read_typed_line(keys))
        if not _unread:
            raise EOFError
        line, _, rest = bytes(_unread).partition(b"\n")
        rest += _read_pending(keys, modes)
        # A pasted CR LF arrives as two line ends.
        _unread[:] = rest.lstrip(b"\n") if rest.strip() else b""
    return line.decode(encoding)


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
