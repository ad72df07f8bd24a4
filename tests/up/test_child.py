import os
import time
from types import SimpleNamespace

import psutil
import pytest

from etcdpanel.up import child as children
from etcdpanel.up.child import (
    ChildProcess,
    ProcessSpec,
    last_lines,
    python_command,
    rotate_log,
)
from tests.up.panels import alive, until


def make_spec(tmp_path, code):
    return ProcessSpec(
        "web", python_command("-c", code), tmp_path / "web.log", stop_seconds=5
    )


@pytest.fixture
def still(monkeypatch):
    """Freeze the monotonic clock and return its value."""
    now = 1000.0
    clock = SimpleNamespace(monotonic=lambda: now)
    monkeypatch.setattr(children, "time", clock)
    return now


def test_first_restart_is_immediate_and_later_ones_back_off(tmp_path, still):
    child = ChildProcess(make_spec(tmp_path, "raise SystemExit(7)"))
    waits = []

    for _ in range(4):
        child.start()
        until(child.poll_exit)
        waits.append(child.restart_at - still)

    assert waits == [0.0, 0.5, 1.0, 2.0]


def test_no_wait_is_longer_than_ten_seconds():
    assert max(children.RESTART_DELAYS) == children.RESTART_DELAYS[-1] == 10


def test_stable_child_is_restarted_immediately(tmp_path, monkeypatch):
    monkeypatch.setattr(children, "STABLE_SECONDS", 0.0)
    child = ChildProcess(make_spec(tmp_path, "pass"))
    child.crash_count = 5

    child.start()
    until(child.poll_exit)

    assert child.restart_at <= time.monotonic()


@pytest.mark.usefixtures("still")
def test_exit_is_described_with_signal_and_uptime(tmp_path):
    child = ChildProcess(make_spec(tmp_path, "import os; os.kill(os.getpid(), 9)"))
    child.start()

    assert until(child.poll_exit).startswith("was killed by SIGKILL after 0 s")


def test_process_group_of_a_dead_child_is_killed(tmp_path):
    code = (
        "import subprocess, sys;"
        "p = subprocess.Popen([sys.executable, '-c', 'import time; time.sleep(600)']);"
        "print(p.pid, flush=True); raise SystemExit(1)"
    )
    child = ChildProcess(make_spec(tmp_path, code))
    child.start()
    until(lambda: child.process.poll() is not None)
    grandchild = int(child.spec.log.read_text().split()[0])

    until(child.poll_exit)

    until(lambda: not alive(grandchild))


def test_members_in_a_session_of_their_own_outlive_the_worker(tmp_path):
    code = (
        "import subprocess, sys;"
        "p = subprocess.Popen([sys.executable, '-c', 'import time; time.sleep(600)'],"
        " start_new_session=True);"
        "print(p.pid, flush=True); import signal; signal.pause()"
    )
    child = ChildProcess(make_spec(tmp_path, code))
    child.start()
    member = psutil.Process(
        int(until(lambda: child.spec.log.exists() and child.spec.log.read_text()))
    )

    child.kill()
    survived = alive(member.pid)
    member.kill()

    assert survived


def test_log_rotation_keeps_one_old_file(tmp_path, monkeypatch):
    monkeypatch.setattr(children, "MAX_LOG_BYTES", 10)
    log = tmp_path / "web.log"
    log.write_text("0123456789")

    rotate_log(log)

    assert log.read_text() == ""
    assert (tmp_path / "web.log.1").read_text() == "0123456789"


def test_last_lines_skips_empty_lines(tmp_path):
    log = tmp_path / "web.log"
    log.write_text("one\ntwo\n\nthree\n\n")

    assert last_lines(log, 2) == ["two", "three"]
    assert last_lines(tmp_path / "none.log", 2) == []


def test_a_child_is_in_a_session_of_its_own(tmp_path):
    child = ChildProcess(make_spec(tmp_path, "import signal; signal.pause()"))
    child.start()
    session = os.getsid(child.pid)
    pid = child.pid
    child.kill()

    assert session == pid
