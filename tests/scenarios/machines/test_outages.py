"""Machines that fail or are cut off, and return."""

import pytest

from tests.scenarios.alerts.on_call import receiving_alerts, shortened_rules
from tests.scenarios.machines.observing import wait_for, warning_codes

OUTAGE_RULES = ("host_down", "member_down", "network_partition")


def causes(cluster):
    return {row["host"]: row["cause"] for row in cluster["members"] if row["cause"]}


def changes(cluster):
    """Return the kinds of operation that changed the cluster since its creation."""
    kinds = {operation["kind"] for operation in cluster["operations"]}
    return kinds - {"create", "snapshot", "prove"}


def test_cluster_survives_the_leaders_machine_and_heals_when_it_returns(site):
    name = site.create_cluster()
    before = site.wait_healthy(name)
    assert "keeps its quorum if any one host fails" in before["verdict"]["why"]
    assert [loss["keeps_quorum"] for loss in before["host_losses"]] == [True] * 3
    machine = site.leader_machine(name)
    with site.writing(name):
        machine.power_off()
        away = wait_for(
            site,
            name,
            lambda c: (
                causes(c) == {machine.name: "host_unreachable"} and c["serving"] == 2
            ),
        )
    assert away["verdict"]["state"] == "degraded"
    (member,) = (row for row in away["members"] if row["host"] == machine.name)
    assert (member["status"], member["address"]) == ("unreachable", machine.address)
    assert (away["next_act"]["offer"], away["next_act"]["fallback"]) == (
        "hosts",
        "replace",
    )
    assert not changes(away)
    with site.writing(name):
        machine.power_on()
        back = wait_for(
            site,
            name,
            lambda c: c["verdict"]["state"] == "healthy" and not c["warnings"],
        )
    assert [row["id"] for row in back["members"]] == [
        row["id"] for row in before["members"]
    ]
    assert changes(back) <= {"repair"}


def test_a_dead_host_with_two_clusters_is_one_alert(site):
    names = sorted(site.create_cluster() for _ in range(2))
    machine = site.machines[0]
    with (
        shortened_rules(site.client, OUTAGE_RULES),
        receiving_alerts(site.client) as on_call,
    ):
        machine.power_off()
        link = f"/hosts/{machine.name}/"
        alert = on_call.await_firing("host_down", machine.name, link)
        for name in names:
            wait_for(site, name, lambda c: c["serving"] == 2)
        on_call.await_repeat(alert)
        machine.power_on()
        on_call.await_resolved(alert)
    assert set(names) <= set(alert["clusters"])
    assert f"the host {machine.name}" in alert["cause"]


def test_panel_that_is_cut_off_does_not_call_the_cluster_down(site):
    name = site.create_cluster()
    first, second, third = site.machines[:3]
    second.cut_off_from_panel()
    third.cut_off_from_panel()
    both = dict.fromkeys((second.name, third.name), "panel_cut_off")
    partly = wait_for(site, name, lambda c: causes(c) == both)
    assert partly["verdict"]["state"] == "degraded"
    assert partly["verdict"]["what"].startswith("The cluster has a quorum")
    first.cut_off_from_panel()
    unknown = wait_for(site, name, lambda c: c["verdict"]["state"] == "unknown")
    assert unknown["verdict"]["code"] == "host_unreachable"
    assert (unknown["serving"], unknown["failures_survived"]) == (None, 0)

    site.machines.restore()
    site.wait_healthy(name)
    # Between two followers, etcd itself takes minutes to notice dropped packets.
    leader = site.leader_machine(name)
    second = second if leader is first else leader
    path = f"{first.name} cannot reach {second.name}"
    with (
        shortened_rules(site.client, OUTAGE_RULES),
        receiving_alerts(site.client) as on_call,
    ):
        first.block(second)
        split = wait_for(site, name, lambda c: path in c["verdict"]["what"])
        alert = on_call.await_firing("network_partition", name, f"/clusters/{name}/")
        on_call.await_repeat(alert)
        first.reconnect()
        on_call.await_resolved(alert)
    assert "cannot reach" in alert["cause"]
    assert (split["verdict"]["state"], split["verdict"]["code"]) == (
        "degraded",
        "partition",
    )
    assert not changes(
        wait_for(site, name, lambda c: c["verdict"]["state"] == "healthy")
    )


@pytest.mark.parametrize("kind", ["docker"], indirect=True)
def test_member_without_its_engine_serves_and_is_started_after_the_engine(site):
    name = site.create_cluster()
    machine = site.machines[0]
    machine.run("systemctl kill --kill-who=main --signal=KILL docker")
    try:
        warned = wait_for(site, name, lambda c: "host_unusable" in warning_codes(c))
    finally:
        machine.run("systemctl start docker")
    assert (warned["verdict"]["state"], warned["serving"]) == ("healthy", 3)
    assert "start it now" in warned["warnings"][0]["do"]
    wait_for(
        site, name, lambda c: c["verdict"]["state"] == "healthy" and not c["warnings"]
    )
