"""The shared site undoes what a test does to its hosts and machines."""


def test_changed_removed_and_destroyed_hosts_are_restored(site):
    changed, removed, destroyed, off = site.machines
    assert site.client.ask("PATCH", f"/hosts/{changed.name}/", {"zone": "z"})[0] == 200
    assert site.client.ask("DELETE", f"/hosts/{removed.name}/")[0] < 300
    destroyed.destroy()
    off.power_off()
    panel = site.panel

    site.restore(set())

    hosts = [site.client.get(f"/hosts/{machine.name}/") for machine in site.machines]
    assert [(host["usable"], host["zone"]) for host in hosts] == [(True, "")] * 4
    assert site.panel is panel
