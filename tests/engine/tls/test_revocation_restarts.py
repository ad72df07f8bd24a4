"""The restart that ends a revoked certificate's connections, on fake members."""

from datetime import timedelta

import pytest
from django.db.models import F
from django.utils import timezone

from clusters import actions
from clusters.actions.automatic_maintenance import WindowRequest, set_window
from clusters.actions.members.revocation_restarts import (
    MAX_DELAY,
    QUIET_PERIOD,
    start_revocation_restarts,
)
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import ConflictError
from clusters.engine.health import full_check
from clusters.engine.tls import delivery
from clusters.models import ClientCertificate, Operation
from clusters.queries.advisory import collect_advisory
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.tls.client_certificates import certificate_row
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.support.tls.aged_certificates import make_due
from tests.web.conftest import Visitor

WHOLE = ChangeRequest(kind="restart")


@pytest.fixture
def cluster(form):
    return form(tls=True)


def issue(name="app"):
    return issue_certificate(ACTOR, "a", name=name).serial


def revoke(serial, **options):
    """Return the text of the warnings."""
    with collect_advisory() as found:
        revoke_certificate(ACTOR, "a", serial, **options)
    return " ".join(str(warning.text) for warning in found)


def connections(*serials):
    return [certificate_row("a", serial).connections for serial in serials]


def run_jobs(after=QUIET_PERIOD):
    """Return the restart that is running once this time has passed, if any."""
    ClientCertificate.objects.update(revoked_at=F("revoked_at") - after)
    make_due("a")
    delivery.deliver_due()
    start_revocation_restarts()
    return Operation.objects.filter(kind="restart", finished_at=None).first()


def test_several_revocations_share_one_restart_of_every_member(cluster, finish):
    serials = issue("app"), issue("job")
    assert revoke(serials[0]) == ""
    assert revoke(serials[1]) == ""

    restart = run_jobs()

    assert connections(*serials) == ["closing"] * 2
    assert finish(restart).state == "succeeded"
    assert sorted(restart.request["members"]) == ["etcd1", "etcd2", "etcd3"]
    assert restart.events.get(code="revocation_restart").text["params"] == {
        "names": "app, job"
    }
    assert connections(*serials) == ["closed"] * 2
    assert run_jobs() is None


def test_further_revocations_delay_the_restart_only_so_long(cluster, monkeypatch):
    first, second = issue("app"), issue("job")
    now = timezone.now()
    monkeypatch.setattr(timezone, "now", lambda: now)
    revoke(first)
    revoke(second)
    oldest = ClientCertificate.objects.filter(serial=first)

    oldest.update(revoked_at=now - QUIET_PERIOD)
    assert run_jobs(timedelta()) is None
    oldest.update(revoked_at=now - MAX_DELAY)
    assert run_jobs(timedelta()) is not None


def test_the_restart_waits_until_each_member_has_the_list(cluster, world):
    world.refuse("put_files", "a-etcd2")
    revoke(issue())

    assert run_jobs() is None
    assert run_jobs() is not None


def test_a_closed_maintenance_window_does_not_delay_it(cluster):
    hour = (timezone.now().hour + 12) % 24
    set_window(ACTOR, "a", WindowRequest(start=f"{hour:02}:00", end=f"{hour:02}:59"))
    revoke(issue())
    assert run_jobs() is not None


def test_a_revocation_during_a_restart_gets_another_one(cluster, finish):
    early, late = issue("app"), issue("job")
    revoke(early)
    first = run_jobs()

    assert revoke(late) == ""
    with pytest.raises(ConflictError):
        actions.change_members(ACTOR, "a", WHOLE)
    finish(first)
    full_check.observe_cluster(cluster)

    assert connections(early, late) == ["closed", "closing"]
    finish(run_jobs())
    assert connections(late) == ["closed"]


def test_a_script_that_restarts_after_revoking_gets_the_running_restart(cluster):
    revoke(issue())
    running = run_jobs()
    assert actions.change_members(ACTOR, "a", WHOLE) == running


def test_a_replaced_certificate_restarts_nothing_until_its_successor_goes(
    cluster, finish
):
    old, new = issue(), issue()

    warning = revoke(old)

    assert "stay open. app has a newer certificate" in warning
    assert "etcdpanel cluster restart a" in warning
    assert (run_jobs(), connections(old)) == (None, ["open"])
    assert revoke(new) == ""
    finish(run_jobs())
    assert connections(old, new) == ["closed"] * 2


def test_with_a_member_down_it_revokes_and_offers_the_restart(cluster, change):
    change("stop", "etcd1")
    full_check.observe_cluster(cluster)
    serial = issue()

    assert "stay open. A restart is not safe now. No quorum" in revoke(serial)
    assert certificate_row("a", serial).status == "revoked"
    change("start", "etcd1")
    full_check.observe_cluster(cluster)
    assert run_jobs() is None
    change("restart", "etcd2")
    assert connections(serial) == ["open"]
    change("restart")
    assert connections(serial) == ["closed"]


def test_the_only_member_is_not_restarted(form):
    form(tls=True, size=1)
    assert "only member" in revoke(issue())
    assert run_jobs() is None


def test_a_restart_waits_for_a_member_that_failed_meanwhile(cluster, change, manage):  # noqa: F811
    revoke(issue())
    change("stop", "etcd1")
    full_check.observe_cluster(cluster)

    assert run_jobs() is None
    assert "A restart is not safe now" in manage("list_certificates", "a").out
    change("start", "etcd1")
    full_check.observe_cluster(cluster)
    assert run_jobs() is not None


def test_a_restart_that_did_not_succeed_is_not_repeated(cluster, finish):
    serial = issue()
    revoke(serial)
    restart = run_jobs()

    actions.cancel_operation(ACTOR, restart.pk)

    assert finish(restart).state == "cancelled"
    assert (connections(serial), run_jobs()) == (["open"], None)


def test_a_revocation_of_an_earlier_release_restarts_nothing(cluster):
    serial = issue()
    ClientCertificate.objects.update(revoked_at=timezone.now())
    assert (run_jobs(), connections(serial)) == (None, [""])


def test_every_interface_restarts_unless_that_is_declined(cluster, api, manage, user):  # noqa: F811
    page, serials = Visitor(user), [issue(f"app{number}") for number in range(6)]
    paths = [f"/clusters/a/certificates/{serial}/revoke/" for serial in serials]

    assert "restart one at a time" in page.get(paths[0]).text
    page.post(paths[0])
    page.post(paths[1], no_restart="on")
    assert api.post(paths[2]).json()["connections"] == "closing"
    declined = api.post(paths[3], {"no_restart": True}).json()
    assert "restart one at a time" in manage("revoke_certificate", "a", "app4").out
    printed = manage("revoke_certificate", "a", "app5", "--no-restart")

    assert connections(*serials) == ["closing", "open"] * 3
    assert [w["code"] for w in declined["warnings"]] == ["connections_stay_open"]
    assert "etcdpanel cluster restart a" in printed.err
    assert "/clusters/a/restart/" in page.get("/clusters/a/security/").html
