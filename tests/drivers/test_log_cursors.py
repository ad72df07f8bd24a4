"""Cursors for the logs of containers and units, which are read from the end."""

import pytest

from clusters.drivers.logs import LogRequest, RawLine, Tail, read_by_tail


def read(times, cursor=None, instance_id="a"):
    """Read a log with a line at each time; return the new times and the chunk."""
    lines = [RawLine(b"text", time, f"k{time}") for time in times]

    def read_tail(count):
        return Tail(instance_id, lines[-count:], len(lines) < count)

    request = LogRequest(name="", installation="", limit=1000, cursor=cursor)
    chunk = read_by_tail(read_tail, request)
    return [line.time for line in chunk.streams[0].lines], chunk


@pytest.mark.parametrize(
    ("times", "expected", "is_truncated"),
    [
        pytest.param([11, 12, 13], [], False, id="unchanged"),
        pytest.param([11, 12, 13, *range(20, 99)], range(20, 99), False, id="grown"),
        pytest.param([11, 12, 13, 5, 6], [5, 6], False, id="clock set back"),
        pytest.param([11, 12], [], False, id="last line lost"),
        pytest.param([11, 12, 20, 21], [20, 21], False, id="last line lost, grown"),
        pytest.param([20, 21], [20, 21], True, id="rotated away"),
        pytest.param(range(11, 2000), range(1000, 2000), True, id="flood"),
    ],
)
def test_read_from_a_cursor_repeats_no_line(times, expected, is_truncated):
    cursor = read([11, 12, 13])[1].cursor

    found, chunk = read(times, cursor)

    assert (found, chunk.is_truncated) == (list(expected), is_truncated)
    assert read(times, chunk.cursor)[0] == []


@pytest.mark.parametrize("cursor", ["", "a:", "a:x:y", "b:k12:12000000"])
def test_cursor_of_another_instance_means_the_beginning(cursor):
    assert read([11, 12, 13], cursor)[0] == [11, 12, 13]
