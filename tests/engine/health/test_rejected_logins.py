"""The health monitor backs off from a host that rejects its login."""

from types import SimpleNamespace

from django.utils import timezone

from clusters.drivers.ssh import errors, rejections
from clusters.drivers.ssh.login import Login
from clusters.engine import wiring
from clusters.engine.host_clients import HostClients
from clusters.models import Host
from tests.offline import CLOSED


def test_the_monitor_does_not_log_in_at_every_check(monitor, monkeypatch):
    clock, logins = SimpleNamespace(now=0, monotonic=lambda: clock.now), []

    async def reject(login, _on_lost):
        logins.append(clock.now)
        raise errors.login_error(login.server)

    monkeypatch.setattr(Login, "connect", reject)
    monkeypatch.setattr(rejections, "time", clock)
    monkeypatch.setattr(wiring, "_clients", HostClients())
    host = Host.objects.create(
        name="a", kind="docker", address=f"ssh://{CLOSED}", authentication="panel_key"
    )

    for clock.now in range(0, 100, 10):
        monitor._check_host(host, timezone.now())

    assert logins == [0, 10, 20, 30, 50, 80]
