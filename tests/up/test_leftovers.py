import subprocess
import sys
import time

import pytest

from etcdpanel.home import Home
from etcdpanel.up import leftovers, process_records
from tests.up.panels import alive

SLEEPS = [sys.executable, "-c", "import time; time.sleep(60)", "etcdpanel"]


@pytest.fixture
def left():
    process = subprocess.Popen(SLEEPS, start_new_session=True)
    yield process
    process.kill()
    process.wait()


def test_process_is_identified_by_pid_and_start_time(left):
    found = list(leftovers.find_process_group(left.pid, time.time()))

    assert [process.pid for process in found] == [left.pid]


def test_reused_pid_is_left_alone(left):
    an_hour_ago = time.time() - 3600

    assert list(leftovers.find_process_group(left.pid, an_hour_ago)) == []


@pytest.mark.parametrize("name", ["web", "beat"])  # earlier releases started beat
def test_recorded_processes_are_stopped_and_the_record_removed(
    left, tmp_path, monkeypatch, name
):
    monkeypatch.setenv("ETCDPANEL_HOME", str(tmp_path))
    home = Home(tmp_path)
    process_records.write(home, {name: left.pid})

    leftovers.main()

    assert not alive(left.pid)
    assert not process_records.exist(home)


def test_truncated_record_is_ignored(tmp_path):
    home = Home(tmp_path)
    home.create()
    process_records.records_file(home).write_text('[{"name": "we')

    assert process_records.read(home) == []
