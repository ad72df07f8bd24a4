"""Machines that fail, are cut off, or return after their cluster has moved on."""

import pytest

from clusters.etcd.compat import open_client
from tests.continuous_writer import ContinuousWriter
from tests.scenarios.panels import unique
from tests.up.panels import until

pytestmark = pytest.mark.sampled(one_of=["kind"])

SECONDS = 120.0


def wait_for(site, name, condition):
    """Return the cluster once it meets the condition."""
    cluster = {}

    def is_met():
        cluster.update(site.client.get(f"/clusters/{name}/"))
        return condition(cluster)

    def describe():
        return cluster["verdict"], cluster["warnings"], cluster["members"]

    until(is_met, SECONDS, explain=describe, max_interval=0.6)
    return cluster


def causes(cluster):
    return {row["host"]: row["cause"] for row in cluster["members"] if row["cause"]}


def warning_codes(subject):
    return {warning["code"] for warning in subject["warnings"]}


def changes(cluster):
    """Return the kinds of operation that changed the cluster since its creation."""
    kinds = {operation["kind"] for operation in cluster["operations"]}
    return kinds - {"create", "snapshot", "prove"}


def put(endpoint, key):
    """Return whether the member acknowledged the write."""
    return ContinuousWriter([endpoint])._put(key)


def keys(endpoint):
    host, _, port = endpoint.rpartition(":")
    client = open_client(host, int(port), 10.0)
    try:
        return {metadata.key.decode() for _, metadata in client.get_prefix("key-")}
    finally:
        client.close()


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
    first.block(second)
    path = f"{first.name} cannot reach {second.name}"
    split = wait_for(site, name, lambda c: path in c["verdict"]["what"])
    assert (split["verdict"]["state"], split["verdict"]["code"]) == (
        "degraded",
        "partition",
    )
    first.reconnect()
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


def test_superseded_members_are_disabled_and_their_writes_saved(site):
    name = site.create_cluster()
    old = {row["host"]: row for row in site.client.members(name)}
    survivor, *gone = site.machines[:3]
    until(lambda: put(old[survivor.name]["endpoint"], "key-before"))
    for machine in gone:
        machine.cut_off()
    wait_for(site, name, lambda c: c["verdict"]["state"] == "no_quorum")
    hosts = [f"/hosts/{machine.name}/" for machine in gone]
    until(lambda: not any(site.client.get(h)["usable"] for h in hosts), SECONDS)
    body = {"confirm": name, "hosts": [site.machines[3].name], "accept": ["no_tls"]}
    site.submit("POST", f"/clusters/{name}/recover/", body)

    # The old members find each other, and a client, before the panel finds them.
    for machine in gone:
        machine.reconnect()
        machine.cut_off_from_panel()
    endpoint = old[gone[0].name]["endpoint"]
    write = (
        f"""curl -fsm 3 http://{endpoint}/v3/kv/put -d '{{"key": "a2V5LWxhdGU="}}'"""
    )
    until(lambda: gone[0].succeeds(write), SECONDS)
    site.machines.restore()

    def are_both_reported(cluster):
        return [w["code"] for w in cluster["warnings"]] == ["superseded_writes"] * 2

    warning = wait_for(site, name, are_both_reported)["warnings"][0]
    assert warning_codes(site.client.get(hosts[0])) == {"superseded_writes"}
    gone[0].reboot()
    assert not gone[0].succeeds(f"curl -fsm 3 http://{endpoint}/version")
    assert keys(site.endpoints(name)[0]) == {"key-before"}

    snapshot = warning["do"].partition("restore-cluster ")[2].split()[0]
    copy = unique("copy")
    site.client.manage(
        *("restore-cluster", snapshot, "--as", copy, "--host", survivor.name),
        *("--accept", "no_tls", "--wait"),
    )
    assert "a2V5LWxhdGU=" in survivor.run(
        f"curl -fsm 5 http://{site.endpoints(copy)[0]}/v3/kv/range"
        """ -d '{"key": "a2V5LWxhdGU="}'"""
    )
