"""Writing to an existing file that cannot be replaced by another."""

import errno
import os
from pathlib import Path

import pytest

from clusters.management.terminal.local import LocalTerminal


@pytest.fixture
def target(tmp_path):
    (tmp_path / "a.db").write_text("earlier")
    return tmp_path / "a.db"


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
