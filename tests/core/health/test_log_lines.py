"""Parsing real log lines of each etcd minor version for display.

`tests/data/logs` holds the output of binaries that started and failed. 3.4 logs plain
text unless started with --logger=zap.
"""

from pathlib import Path

import pytest

from clusters.core.health.diagnosis.log_lines import read_line, read_lines

pytestmark = pytest.mark.quick

LOGS = Path(__file__).parents[2] / "data/logs"
EVERY = sorted(LOGS.glob("*.txt"))


def read(name):
    return [*read_lines((LOGS / f"{name}.txt").read_text().splitlines())]


@pytest.mark.parametrize("path", EVERY, ids=lambda path: path.stem)
def test_every_line_of_etcd_has_a_time_a_level_and_a_message(path):
    raw = path.read_text().splitlines()
    lines = [*read_lines(raw)]
    assert [line.raw for line in lines] == raw
    for line in lines:
        assert line.level in {"debug", "info", "warn", "error", "fatal"}, line
        assert line.message
        assert not line.message.startswith("{")
        assert "stacktrace" not in line.details
        is_timed = line.message.startswith("Deprecated") or len(line.time) in {8, 12}
        assert is_timed, line
    assert [line.day for line in lines if line.day] == ["2026-12-18"]


@pytest.mark.parametrize("line", ["3.5", "3.6", "3.7"])
def test_error_field_is_appended_to_the_message(line):
    last = read(line)[-1]
    assert (last.level, last.severity, last.is_utc) == ("fatal", "error", True)
    assert last.message == (
        'discovery failed: couldn\'t find local name "z" in the initial cluster'
        " configuration"
    )


def test_old_text_format_is_parsed():
    *_, last, warning = read("3.4-text")
    assert (last.level, last.severity) == ("fatal", "error")
    assert last.message == (
        'etcdmain: couldn\'t find local name "z" in the initial cluster configuration'
    )
    assert (warning.level, warning.severity, warning.time) == ("warn", "warn", "")


def test_other_fields_become_truncated_details():
    line = read_line('{"level":"info","ts":1.5,"msg":"a","n":3,"l":["b"],"e":"c d"}')
    assert (line.message, line.details) == ("a", 'n=3 l=["b"] e=c d')
    assert (line.time, line.day) == ("", "")
    long = read_line('{"level":"info","msg":"a","x":"' + "y" * 999 + '"}')
    assert len(long.details) < 310
    assert long.details.endswith("…")


@pytest.mark.parametrize(
    ("raw", "level", "message"),
    [
        ("panic: runtime error", "panic", "runtime error"),
        ("fatal error: out of memory", "fatal", "out of memory"),
        ("goroutine 1 [running]:", "", "goroutine 1 [running]:"),
        (
            "WARNING: 2026/12/18 05:30:00 [core] grpc: closing",
            "warn",
            "[core] grpc: closing",
        ),
        ('{"level": "info"}', "", '{"level": "info"}'),
        ("{", "", "{"),
        ("", "", ""),
    ],
)
def test_lines_from_other_loggers_are_passed_through(raw, level, message):
    line = read_line(raw)
    assert (line.level, line.message, line.raw) == (level, message, raw)


def test_docker_timestamp_prefix_is_ignored():
    line = read_line(
        '2026-12-18T05:30:00Z {"level":"warn","ts":"2026-12-18T05:29:59Z","msg":"slow"}'
    )
    assert (line.time, line.level, line.message) == ("05:29:59", "warn", "slow")
