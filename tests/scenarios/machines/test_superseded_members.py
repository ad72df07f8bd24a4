"""Machines that return after their cluster was recovered without them."""

from tests.scenarios.machines.observing import (
    SECONDS,
    keys,
    put,
    wait_for,
    warning_codes,
)
from tests.scenarios.panels import unique
from tests.up.panels import until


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
    accept = ["no_tls", "superseded_may_serve"]
    body = {"confirm": name, "hosts": [site.machines[3].name], "accept": accept}
    site.submit("POST", f"/clusters/{name}/recover/", body)
    for subject in (f"/clusters/{name}/", *hosts):
        assert "superseded_unreachable" in warning_codes(site.client.get(subject))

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

    snapshot = warning["do"].partition("cluster restore ")[2].split()[0]
    copy = unique("copy")
    site.client.manage(
        *("restore-cluster", snapshot, "--as", copy, "--host", survivor.name),
        *("--accept", "no_tls", "--wait"),
    )
    assert "a2V5LWxhdGU=" in survivor.run(
        f"curl -fsm 5 http://{site.endpoints(copy)[0]}/v3/kv/range"
        """ -d '{"key": "a2V5LWxhdGU="}'"""
    )
