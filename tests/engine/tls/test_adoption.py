"""Adoption of members with TLS by a panel that was restored from a backup."""

import pytest

from clusters import actions
from clusters.core.tls_state import INITIAL_TLS, TlsMode, TlsState
from clusters.engine import sweep, wiring
from clusters.engine.health import automation
from clusters.engine.tls import delivery
from clusters.models import Cluster, Installation, Operation, Snapshot, TlsDelivery
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import (
    back_up,
    definition,
    observe_page,
)
from tests.engine.tls.test_unknown_cas import AT_ONCE, NAMES


@pytest.fixture
def cluster(form, change):
    """A TLS cluster whose members were recreated after the database's backup."""
    form(tls=True)
    backup = back_up()
    assert change("configure", options={"snapshot_count": 5000}).state == "succeeded"
    backup.put_back()
    return Cluster.objects.get()


@pytest.mark.parametrize("mode", [TlsMode.ON, TlsMode.MIXED])
def test_the_members_tls_mode_is_adopted(cluster, mode):
    Cluster.objects.update(tls=TlsState(mode=mode, trusted=(1,), issuer=1).as_json())
    differences = " ".join(observe_page().outdated.differences)
    assert ("tls is on (in the configuration: mixed)" in differences) == (mode != "on")
    spec = actions.adopt_members(ACTOR, "a").to_spec()
    assert {spec.tls, *map(spec.tls_of, spec.members)} == {INITIAL_TLS}
    page = observe_page()
    assert (page.verdict.state, page.drift) == ("healthy", ())


@pytest.fixture
def forget(form, change, finish, settings, tmp_path):
    """Return a function that makes changes and new CAs, then restores the database."""
    settings.PANEL_HOME = tmp_path

    def restore():
        finish(actions.take_snapshot(ACTOR, "a"))
        snapshot = Snapshot.objects.get().pk
        return finish(
            actions.restore_in_place(
                ACTOR, snapshot, confirm="a", accept=["empties_cluster"]
            )
        )

    changes = {
        "configure": lambda: change("configure", options={"snapshot_count": 5000}),
        "grow": lambda: change("resize", size=5),
        "restore": restore,
        "enable_tls": lambda: change("enable_tls"),
    }

    def run_and_forget(name):
        form(tls=name != "enable_tls")
        backup = back_up()
        assert changes[name]().state == "succeeded"
        if name != "enable_tls":
            assert change("replace_ca", **AT_ONCE).state == "succeeded"
        current = definition()
        backup.put_back()
        return current

    return run_and_forget


@pytest.mark.guarantee
@pytest.mark.parametrize("history", ["configure", "grow", "restore", "enable_tls"])
def test_unknown_cas_are_replaced_after_the_adoption(history, forget, change, world):
    current = forget(history)
    files = world.files("a-etcd1")
    page = observe_page()
    assert "replace the CAs at once" in " ".join(page.outdated.differences)
    assert "adopt the running members" in page.verdict.do.lower()

    actions.adopt_members(ACTOR, "a")

    page = observe_page()
    assert (page.verdict.code, page.outdated) == ("ca_unknown", None)
    assert "adopt" not in page.verdict.do
    assert world.files("a-etcd1") == files
    done = change("replace_ca", **AT_ONCE)
    assert (done.state, done.code) == ("succeeded", "")
    assert observe_page().verdict.state == "healthy"
    assert definition() == current
    assert change("restart", member="etcd2").state == "succeeded"


@pytest.mark.guarantee
@pytest.mark.parametrize("history", ["configure", "enable_tls"])
def test_stopped_members_never_get_retired_cas(
    history, forget, change, finish, world, host
):
    forget(history)
    driver, before = wiring.driver_for(host), list(map(world.files, NAMES))
    for name in NAMES:
        driver.stop_instance(driver.find_instance(name).id)
    observe_page()
    cluster = actions.adopt_members(ACTOR, "a")

    assert automation.start_automatic_operation(cluster, "repair", {})
    repair = finish(Operation.objects.get(kind="repair"))
    TlsDelivery.mark_pending(cluster.members.values_list("pk", flat=True))
    delivery.deliver_due()

    assert repair.code == observe_page().verdict.code == "ca_unknown"
    assert list(map(world.files, NAMES)) == before
    for name in NAMES:
        world.remove(name)
    sweep.check_clusters()
    assert Operation.objects.filter(kind="repair").count() == 1
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    assert_healthy(3)


def test_a_cluster_with_unknown_cas_is_deleted_after_the_adoption(forget, finish, host):
    forget("grow")
    observe_page()
    actions.adopt_members(ACTOR, "a")
    assert observe_page().verdict.code == "ca_unknown"

    assert (
        "--no-snapshot"
        in finish(actions.delete_cluster(ACTOR, "a", confirm="a")).advice
    )
    done = finish(actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=False))

    assert done.state == "succeeded"
    assert not wiring.driver_for(host).find_all(Installation.get_id())
