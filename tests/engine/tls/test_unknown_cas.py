"""Members that fail the panel's handshake are neither repaired nor replaced."""

import pytest

from clusters import actions, queries
from clusters.actions.takeover import mark_restored, take_over
from clusters.core.errors import ConflictError
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.observed import MemberReport
from clusters.engine import sweep, wiring
from clusters.engine.health import automation
from clusters.engine.tls import delivery
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up
from tests.engine.tls.test_delivery import warnings

pytestmark = pytest.mark.guarantee

NAMES = ("a-etcd1", "a-etcd2", "a-etcd3")
AT_ONCE = {"accept": ["breaks_quorum"], "confirm": "a"}


@pytest.fixture
def _restored(form, change):
    """Replace the CAs, then restore the database from before that."""
    form(tls=True)
    backup = back_up()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    backup.put_back()


def restart(member="etcd2"):
    request = ChangeRequest(kind="restart", member=member)
    return actions.change_members(
        ACTOR, "a", request, confirm=member, accept=["breaks_quorum"]
    )


@pytest.mark.usefixtures("_restored")
def test_a_database_from_before_a_rotation_changes_no_member(world, finish):
    before = list(map(world.files, NAMES))
    done = finish(restart())
    assert (done.state, done.code) == ("rejected", "ca_unknown")
    assert "newer backup" in done.advice
    assert list(map(world.files, NAMES)) == before

    world.remove("a-etcd2")
    sweep.check_clusters()
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.verdict.code) == ("unknown", "ca_unknown")
    assert page.next_act.words == "Replace the CAs"
    assert not Operation.objects.filter(kind="repair").exists()
    assert automation.start_automatic_operation(Cluster.objects.get(), "repair", {})
    assert finish(Operation.objects.get(kind="repair")).code == "ca_unknown"


@pytest.mark.usefixtures("_restored")
def test_unknown_cas_can_be_replaced_at_once(change):
    sweep.check_clusters()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    assert_healthy(3)


def test_a_database_from_between_the_stages_changes_no_member(form, change):
    form(tls=True, size=1)
    assert change("rotate_ca", **AT_ONCE).state == "succeeded"
    backup = back_up()
    assert change("finish_rotation", **AT_ONCE).state == "succeeded"
    backup.put_back()

    sweep.check_clusters()

    assert queries.cluster_page("a").verdict.code == "ca_unknown"
    with pytest.raises(ConflictError) as refused:
        restart("etcd1")
    assert refused.value.code == "ca_unknown"


def restore(backup):
    backup.put_back()
    mark_restored()
    take_over(ACTOR)
    delivery.deliver_due()
    sweep.check_clusters()


def restart_warnings(member):
    request = ChangeRequest(kind="restart", member=member)
    return [problem.code for problem in queries.member_change("a", request).problems]


def test_a_database_from_before_the_first_stage_warns_until_members_restart(
    form, change, world
):
    form(tls=True)
    delivery.deliver_due()
    backup = back_up()
    assert change("rotate_ca").state == "succeeded"
    before = list(map(world.files, NAMES))

    restore(backup)

    assert "etcd1, etcd2, etcd3" in warnings()["ca_keys_incomplete"].what
    assert list(map(world.files, NAMES)) == before
    for member in ("etcd1", "etcd2", "etcd3"):
        assert f"to {member}" in warnings()["ca_keys_incomplete"].what
        assert restart_warnings(member) == ["ca_keys_incomplete"]
        done = change("restart", member=member, accept=["ca_keys_incomplete"])
        assert done.state == "succeeded"
        delivery.deliver_due()
        assert restart_warnings(member) == []
    assert "ca_keys_incomplete" not in warnings()
    assert_healthy(3)


def test_a_database_from_after_the_first_stage_lacks_no_ca(form, change):
    form(tls=True)
    assert change("rotate_ca").state == "succeeded"

    restore(back_up())

    assert "ca_keys_incomplete" not in warnings()


def test_a_database_from_before_tls_changes_no_member(cluster, change, world):
    backup = back_up()
    assert change("enable_tls").state == "succeeded"
    backup.put_back()
    world.remove("a-etcd2")

    sweep.check_clusters()

    assert not Operation.objects.filter(kind="repair").exists()
    with pytest.raises(ConflictError) as refused:
        restart()
    assert refused.value.code == "definition_outdated"


def test_cas_that_the_panel_replaced_do_not_stop_a_repair(form, change, world, host):
    """One missed the replacement, as on a host that was unreachable."""
    form(tls=True)
    old, driver = world.files("a-etcd2"), wiring.driver_for(host)
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    driver.put_files(driver.find_instance("a-etcd2").id, old)
    for name in ("a-etcd1", "a-etcd3"):
        world.remove(name)

    sweep.check_clusters()

    assert queries.cluster_page("a").verdict.code != "ca_unknown"
    assert Operation.objects.filter(kind="repair").exists()


@pytest.mark.parametrize("failing", [{"etcd2"}, {"etcd1", "etcd2", "etcd3"}], ids=len)
def test_a_failed_handshake_starts_no_repair_or_replacement(form, monkeypatch, failing):
    form(tls=True)
    Cluster.objects.update(replace_after=0)
    probe = FakeConnection.probe

    def refuse(connection, member, timeout):
        if member in failing:
            return MemberReport(endpoint="", reachable=False, error=failure.value)
        return probe(connection, member, timeout)

    monkeypatch.setattr(FakeConnection, "probe", refuse)
    for failure in TlsFailure:  # noqa: B007 (read by `refuse`)
        sweep.check_clusters()
        members = queries.cluster_page("a").members
        assert {m.status for m in members if m.name in failing} == {"unreachable"}
        assert [operation.kind for operation in Operation.objects.all()] == ["create"]
