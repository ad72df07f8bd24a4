"""Reading a terminal, and writing to a file that cannot be replaced by another."""

import errno
import io
import os
import pty
import signal
import sys
import threading
import tty
from pathlib import Path

import pytest

from clusters.management.authentication import read_new_password
from clusters.management.terminal.local import LocalTerminal
from tests.management.conftest import FakeTerminal


@pytest.fixture
def target(tmp_path):
    (tmp_path / "a.db").write_text("earlier")
    return tmp_path / "a.db"


@pytest.fixture
def keyboard(monkeypatch):
    user_side, program_side = pty.openpty()
    with (
        os.fdopen(user_side, "wb", 0) as keys,
        os.fdopen(program_side, encoding="utf-8") as stdin,
    ):
        monkeypatch.setattr(sys, "stdin", stdin)
        yield keys


def test_lines_that_are_typed_ahead_and_ctrl_d_are_read(keyboard):
    keyboard.write(b"one\ntwo\n\x04")

    assert [LocalTerminal().read_line() for _ in range(3)] == ["one\n", "two\n", ""]


def test_lines_that_arrive_together_are_read_one_by_one(keyboard):
    tty.setcbreak(sys.stdin)  # as a shell's line editor does
    keyboard.write("一\ntwo\n".encode())

    assert [LocalTerminal().read_line() for _ in range(2)] == ["一\n", "two\n"]


def test_ctrl_c_that_does_not_interrupt_the_read_ends_the_prompt(keyboard):
    """A signal for another thread has the effect of one just before the read."""
    ended, was_waiting = threading.Event(), []

    def press():
        signal.pthread_kill(threading.get_ident(), signal.SIGINT)
        if not ended.wait(30):
            was_waiting.append(keyboard.write(b"late\n"))

    user = threading.Timer(0.3, press)

    def prompt():
        user.start()
        LocalTerminal().read_line()

    with pytest.raises(KeyboardInterrupt):
        prompt()
    ended.set()
    user.join()

    assert not was_waiting


def test_ctrl_d_ends_the_line_of_a_question(keyboard, monkeypatch):
    monkeypatch.setattr(sys, "stderr", screen := FakeTerminal())
    keyboard.write(b"one\n\x04")

    LocalTerminal().read_line()
    assert screen.getvalue() == ""
    LocalTerminal().read_line()
    assert screen.getvalue() == "\n"


@pytest.mark.parametrize(("stream", "shown"), [(FakeTerminal, "\n"), (io.StringIO, "")])
def test_ctrl_c_ends_the_line_only_on_a_terminal(keyboard, monkeypatch, stream, shown):
    monkeypatch.setattr(sys, "stderr", screen := stream())
    monkeypatch.setattr("select.select", lambda *_: signal.raise_signal(signal.SIGINT))

    with pytest.raises(KeyboardInterrupt):
        LocalTerminal().read_line()

    assert screen.getvalue() == shown


def test_ctrl_d_at_a_new_password_does_not_ask_to_repeat_it(keyboard, monkeypatch):
    prompts = []

    def press_ctrl_d(prompt):
        prompts.append(prompt)
        raise EOFError

    monkeypatch.setattr("clusters.management.terminal.local.getpass", press_ctrl_d)

    assert (read_new_password("zz", None), prompts) == ("", ["Password of zz: "])


def test_file_in_a_read_only_folder_is_overwritten(target, monkeypatch):
    inode = target.stat().st_ino
    monkeypatch.setattr(os, "access", lambda *_: False)  # root can write anywhere

    LocalTerminal().write_file(str(target), [b"new"], 3)

    assert (target.read_text(), target.stat().st_ino) == ("new", inode)


def test_mounted_file_is_overwritten(target, monkeypatch):
    def refuse(*_):
        raise OSError(errno.EBUSY, "Device or resource busy")

    monkeypatch.setattr(Path, "replace", refuse)

    LocalTerminal().write_file(str(target), [b"new"], 3)

    assert [path.read_text() for path in target.parent.iterdir()] == ["new"]
