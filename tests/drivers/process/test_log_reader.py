"""Reading a process's log files from a cursor."""

import os

import pytest

from clusters.drivers.logs import LogRequest
from clusters.drivers.process import log_reader


class Log:
    """An instance's folder, and a reader's position in it."""

    def __init__(self, folder):
        self.folder, self.cursor, self.is_truncated = folder, None, False

    def write(self, text, name="etcd.log"):
        with (self.folder / name).open("a") as file:
            file.write(text)

    def rotate(self, second):
        rotated = self.folder / f"etcd-2026-01-31T08-00-{second:02}.000.log"
        return (self.folder / "etcd.log").rename(rotated)

    def read(self, limit=100, instance_id="a" * 32):
        request = LogRequest(name="", installation="", limit=limit, cursor=self.cursor)
        chunk = log_reader.read_log(self.folder, instance_id, request)
        self.cursor, self.is_truncated = chunk.cursor, chunk.is_truncated
        return [line.text.decode() for each in chunk.streams for line in each.lines]


@pytest.fixture
def log(tmp_path, monkeypatch):
    monkeypatch.setattr(log_reader, "_UNFINISHED_SECONDS", 3600)
    return Log(tmp_path)


def test_each_line_is_read_once_across_rotations(log):
    assert log.read() == []
    log.write("1\n")
    assert log.read() == ["1"]
    for number in (2, 3):
        log.write(f"{number}\n")
        log.rotate(number)
    assert log.read() == ["2", "3"]
    log.write("4\n")
    log.write("panic\n", "output.log")
    assert (log.read(), log.read(), log.is_truncated) == (["4", "panic"], [], False)
    (log.folder / "output.log").rename(log.folder / "output.log.1")
    log.write("again\n", "output.log")
    assert log.read() == ["again"]


def test_history_includes_rotated_files_up_to_the_limit(log):
    log.write("1\n2\n")
    log.rotate(1)
    log.write("3\n")
    assert (log.read(limit=2), log.is_truncated) == (["2", "3"], True)
    log.cursor = None
    assert (log.read(limit=3), log.is_truncated) == (["1", "2", "3"], False)


def test_reading_stops_at_the_byte_limit(log, monkeypatch):
    monkeypatch.setattr(log_reader, "MAX_SCANNED_BYTES", 10)
    log.write("first\nsecond\nthird\n")
    assert (log.read(), log.is_truncated) == (["third"], True)


def test_file_with_the_inode_of_a_deleted_one_is_read_from_its_start(log):
    log.write("old\n")
    log.read()
    (log.folder / "etcd.log").write_text("new\nlines\n")
    assert (log.read(), log.is_truncated) == (["new", "lines"], True)


def test_unfinished_line_waits_for_its_end_unless_the_writer_is_gone(log):
    log.write("whole\nha")
    assert log.read() == ["whole"]
    log.write("lf\nlast words")
    assert log.read() == ["half"]
    os.utime(log.folder / "etcd.log", (0, 0))
    assert (log.read(), log.read()) == (["last words"], [])


@pytest.mark.parametrize("cursor", ["", "x", "bbbbbbbbbbbb:1-1-1:", "aaaaaaaaaaaa:-:"])
def test_cursor_of_another_instance_means_the_beginning(log, cursor):
    log.write("1\n")
    log.cursor = cursor
    assert log.read() == ["1"]
