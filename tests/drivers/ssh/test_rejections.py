"""Rejected logins are retried ever less often, except on request."""

from types import SimpleNamespace

import pytest

from clusters.drivers.ssh import errors, rejections
from clusters.drivers.ssh.values import Server
from clusters.engine import wiring
from clusters.engine.health import full_check
from clusters.engine.host_clients import HostClients
from clusters.models import Host, Installation
from tests.offline import REPOSITORY

REJECTED = errors.login_error(Server(user="me", host="m1", port=22))


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=0, monotonic=lambda: clock.now)
    monkeypatch.setattr(rejections, "time", clock)
    return clock


def attempts_during(seconds, history, clock):
    """Return the times of the logins for a caller that tries every second."""
    start, attempts = clock.now, []
    for clock.now in range(start, start + seconds):
        if history.current is None:
            history.record(REJECTED)
            attempts.append(clock.now - start)
    return attempts


def test_the_delay_grows_to_five_minutes_and_a_login_resets_it(clock):
    history = rejections.Rejections()
    assert attempts_during(7, history, clock) == [0, 2, 4, 6]
    history.clear()
    history.back_off("")

    attempts = attempts_during(3600, history, clock)

    assert attempts[:7] == [0, 5, 10, 15, 23, 35, 53]
    assert attempts[-1] - attempts[-2] == 300
    history.clear()
    assert attempts_during(11, history, clock) == [0, 5, 10]


@pytest.mark.django_db
def test_a_requested_check_ends_the_monitors_delay(machine, monkeypatch, clock):
    host = Host.objects.create(
        name="a", kind="docker", address=machine.ssh_url(), authentication="panel_key"
    )
    Host.objects.update(host_key=machine.host_key, image_repository=REPOSITORY)
    monitor, worker = HostClients(), HostClients()

    def check(process):
        monkeypatch.setattr(wiring, "_clients", process)
        host.refresh_from_db()
        if process is monitor:
            wiring.back_off_rejected_logins(host)
        return full_check.observe_host(host).code

    try:
        assert check(monitor) == "ssh_login_failed"
        machine.authorize(Installation.ssh_public_key())
        clock.now += rejections.RETRY_SECONDS
        assert check(monitor) == "ssh_login_failed"
        assert check(worker) == ""
        assert check(monitor) == ""
    finally:
        monitor.close_idle(0)
        worker.close_idle(0)
