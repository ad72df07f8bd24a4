"""Lifecycle of one panel, which the tests share."""

import itertools
import os
import re
import signal
import stat
import threading

import psutil
import pytest

from etcdpanel.up.listener import EXIT_PORT_TAKEN
from etcdpanel.up.lock import EXIT_ALREADY_RUNNING
from tests.up.panels import alive, until

pytestmark = pytest.mark.real


@pytest.fixture(scope="module")
def first_output(panel):
    return panel.start().output


@pytest.fixture(autouse=True)
def _running(panel, first_output):
    if panel.process.poll() is not None:
        panel.start()


def test_the_first_start_prints_an_address_and_a_password(panel, first_output):
    assert f"http://127.0.0.1:{panel.port}" in first_output
    assert re.search(r"login  admin / \S{20}  \(shown only now\)", first_output)
    assert panel.ask("/healthz")[0] == 200


def test_static_files_are_hashed_and_cached_forever(panel):
    _, page, _ = panel.ask("/accounts/login/")

    style = re.search(r"/static/[\w./-]+\.[0-9a-f]{12}\.css", page)[0]
    status, content, headers = panel.ask(style)

    assert (status, bool(content)) == (200, True)
    assert "immutable" in headers["Cache-Control"]
    assert "default-src 'self'" in headers["Content-Security-Policy"]
    assert "StreamingHttpResponse" not in (panel.home.logs / "web.log").read_text()


def test_home_is_private(panel):
    home = panel.home
    private = (home.secret_key, home.broker_url, home.broker / "valkey.conf")

    assert stat.S_IMODE(home.path.stat().st_mode) == 0o700
    assert {stat.S_IMODE(path.stat().st_mode) for path in private} == {0o600}


def test_broker_password_is_not_in_process_arguments(panel):
    password = (panel.home.broker / "password").read_text()

    commands = [psutil.Process(pid).cmdline() for pid in panel.pids().values()]

    assert password not in str(commands)


def test_supervisor_stays_too_small_to_have_loaded_django(panel):
    parent = psutil.Process(panel.process.pid)

    assert parent.memory_info().rss < 35 * 1024 * 1024


def test_second_panel_on_the_same_home_reports_pid_and_address(panel):
    second = panel.command("run")

    assert second.returncode == EXIT_ALREADY_RUNNING
    assert f"pid {panel.process.pid}, http://127.0.0.1:{panel.port}" in second.stderr
    assert panel.ask("/healthz")[0] == 200


def test_port_conflict_names_the_owning_process(panel, unstarted_panel):
    unstarted_panel.environment["ETCDPANEL_PORT"] = str(panel.port)

    refused = unstarted_panel.command("run")

    assert refused.returncode == EXIT_PORT_TAKEN
    assert f"Port {panel.port} on 127.0.0.1 is taken by pid" in refused.stderr
    assert f"ETCDPANEL_PORT={panel.port + 1}" in refused.stderr


def test_request_waits_while_web_restarts(panel):
    killed = panel.pids()["web"]
    statuses = []

    os.kill(killed, signal.SIGKILL)
    browser = threading.Thread(target=lambda: statuses.append(panel.ask("/healthz")[0]))
    browser.start()
    panel.replaced("web", killed)
    browser.join()

    assert statuses == [200]
    until(lambda: "web was killed by SIGKILL" in panel.output)


def test_a_killed_worker_is_replaced_with_all_of_its_pool(panel):
    killed = panel.pids()["worker"]
    until(lambda: len(psutil.Process(killed).children()) >= 2)  # with the monitor
    pool = psutil.Process(killed).children()

    os.kill(killed, signal.SIGKILL)
    panel.replaced("worker", killed)

    until(lambda: not any(alive(child.pid) for child in pool))


def test_a_killed_broker_comes_back_at_the_same_address(panel):
    address = panel.home.broker_url.read_text()
    killed = panel.pids()["broker"]

    os.kill(killed, signal.SIGKILL)
    panel.replaced("broker", killed)

    assert panel.home.broker_url.read_text() == address


def test_next_start_stops_the_children_of_a_killed_supervisor(panel):
    left = panel.pids()
    panel.process.kill()
    panel.process.wait()
    assert all(alive(pid) for pid in left.values())

    panel.start()

    assert not any(alive(pid) for pid in left.values())
    assert not set(left.values()) & set(panel.pids().values())
    assert "Stopping what a killed panel left running: broker" in panel.output
    assert "login  as before" in panel.output
    assert "shown only now" not in panel.output


def test_ctrl_c_stops_web_worker_and_broker_in_order(panel):
    pids = [panel.pids()[name] for name in ("broker", "worker", "web")]

    panel.process.send_signal(signal.SIGINT)

    for later, earlier in itertools.pairwise(pids):
        until(lambda pid=later: not alive(pid))
        assert not alive(earlier)
    assert panel.process.wait(timeout=120) == 0
    until(lambda: "The panel has stopped. Members keep running." in panel.output)
    assert panel.pids() == {}
