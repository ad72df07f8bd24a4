"""Every operation on a cluster that spans machines, and its recovery onto others."""

from contextlib import closing

from clusters.etcd.compat import etcdrpc, open_client
from tests.scenarios.panels import unique
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until


def connect(endpoint):
    host, _, port = endpoint.rpartition(":")
    return closing(open_client(host, int(port), 10.0))


def write_history(endpoint):
    """Overwrite and delete keys, then compact: a restore must carry all of it."""
    with connect(endpoint) as client:
        for number in range(30):
            revision = client.put(f"old-{number % 10}", str(number)).header.revision
        client.delete("old-0")
        client.compact(revision)


def contents(endpoint, *, serializable=False):
    request = etcdrpc.RangeRequest(
        key=b"\0", range_end=b"\0", serializable=serializable
    )
    with connect(endpoint) as client:
        found = client.kvstub.Range(request, timeout=30.0)
        return {pair.key.decode(): pair.value for pair in found.kvs}


def hosts_of(site, name):
    """Return the members' hosts, asserting that each advertises its machine."""
    site.wait_healthy(name)
    members = site.client.members(name)
    for row in members:
        address = site.machines.named(row["host"]).address
        assert row["endpoint"].startswith(f"{address}:"), row
    return [row["host"] for row in members]


def assert_only_data_left(machine, name):
    """Assert that the machine has no unit, container, process or network of it."""
    left = machine.leftovers(name)
    assert left
    assert all("-data" in line for line in left), left


def wait_unreachable(site, *machines):
    for machine in machines:
        path = f"/hosts/{machine.name}/"
        until(lambda path=path: site.client.get(path)["usable"] is False)


def change_members(site, name):
    path = f"/clusters/{name}"
    site.submit("POST", f"{path}/resize/", {"size": 5, "hosts": ["m4", "m1"]})
    assert hosts_of(site, name) == ["m1", "m2", "m3", "m4", "m1"]
    site.submit("DELETE", f"{path}/members/etcd4/?confirm=etcd4&accept=size_even")
    assert_only_data_left(site.machines[3], name)
    site.submit("POST", f"{path}/resize/", {"size": 3})
    assert sorted(hosts_of(site, name)) == ["m1", "m2", "m3"]
    site.submit("POST", f"{path}/members/etcd2/stop/")
    site.submit("POST", f"{path}/members/etcd2/start/")
    site.submit("POST", f"{path}/members/etcd3/restart/")


def change_settings(site, name):
    path, newer = f"/clusters/{name}", dependencies.etcd_dir("3.7").name
    site.submit("POST", f"{path}/options/", {"options": {"log_level": "warn"}})
    for action, version in (("upgrade", newer), ("downgrade", site.version)):
        site.submit("POST", f"{path}/{action}/", {"version": version})
        assert {row["version"] for row in site.client.members(name)} == {version}


def replace_elsewhere(site, name):
    """Replace a member on m4, then back on m2 while m4 is off."""
    path, accept = f"/clusters/{name}/members/etcd2/replace/", ["member_not_lost"]
    _, second, _, fourth = site.machines
    site.submit("POST", path, {"host": "m4", "accept": accept})
    assert sorted(hosts_of(site, name)) == ["m1", "m3", "m4"]
    assert_only_data_left(second, name)
    fourth.power_off()
    wait_unreachable(site, fourth)
    site.client.await_check(name, lambda cluster: cluster["serving"] == 2)
    site.submit("POST", path, {"accept": accept})
    assert sorted(hosts_of(site, name)) == ["m1", "m2", "m3"]
    fourth.power_on()


def restore_and_undo(site, name):
    """Restore in place, undo that, and return the name of a restored copy."""
    endpoints = site.endpoints(name)
    saved = contents(endpoints[0])
    site.submit("POST", f"/clusters/{name}/snapshots/")
    snapshot = site.client.get(f"/clusters/{name}/snapshots/")["results"][0]
    path, copy = f"/snapshots/{snapshot['id']}", unique("copy")
    site.submit("POST", f"{path}/verify/")
    with connect(endpoints[0]) as client:
        client.put("later", "1")
    site.submit("POST", f"{path}/restore/", {"in_place": True, "confirm": name})
    assert [contents(endpoint) for endpoint in endpoints] == [saved] * 3
    site.submit("POST", f"/clusters/{name}/undo-restore/", {"confirm": name})
    assert [contents(each) for each in endpoints] == [saved | {"later": b"1"}] * 3
    site.submit("POST", f"{path}/restore/", {"name": copy, "accept": ["no_tls"]})
    assert sorted(hosts_of(site, copy)) == ["m1", "m2", "m3"]
    assert contents(site.endpoints(copy)[2]) == saved
    return copy


def test_every_operation_works_across_machines(site):
    name = site.create_cluster()
    write_history(site.endpoints(name)[0])
    with site.writing(name):
        change_members(site, name)
        change_settings(site, name)
        replace_elsewhere(site, name)
    copy = restore_and_undo(site, name)
    site.wait_usable("m4")
    for cluster in (name, copy):
        site.delete_cluster(cluster)
    site.assert_nothing_left()


def test_recovery_onto_other_machines_keeps_every_key_of_the_survivor(site):
    name = site.create_cluster()
    survivor = site.endpoints(name)[0]
    write_history(survivor)
    lost = site.machines[1:3]
    with ContinuousWriter([survivor]).going_on() as writer:
        until(lambda: len(writer.kept) > 20)
        for machine in lost:
            machine.destroy()
    wait_unreachable(site, *lost)
    before = contents(survivor, serializable=True)
    assert before.keys() >= set(writer.kept)
    lost[0].power_on()  # a blank machine at the address of the old one
    path, accept = f"/clusters/{name}/recover/", ["superseded_may_serve"]

    def preview():
        plan = site.client.ask("POST", f"{path}?dry_run=true")[1]
        codes = [one["code"] for found in plan["errors"].values() for one in found]
        return plan if codes == accept else None

    plan = until(preview)
    assert "m2, m3 may still form a quorum" in plan["risk"]
    body = {"confirm": name, "shown": plan["fingerprint"], "accept": accept}
    site.submit("POST", path, body)
    assert hosts_of(site, name) == ["m1", "m4", "m1"]
    for endpoint in site.endpoints(name):
        assert contents(endpoint).items() >= before.items()
    site.delete_cluster(name)
    site.assert_nothing_left(name)
