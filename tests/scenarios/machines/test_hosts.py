"""The identity of real machines and engines: pins, new addresses and duplicates."""

import pytest

from tests.up.panels import until


def wait_for_code(site, name, code):
    """Return the host once its check reports the code."""
    path = f"/hosts/{name}/"
    until(
        lambda: site.client.get(path)["code"] == code,
        explain=lambda: site.client.get(path),
    )
    return site.client.get(path)


def change(site, name, **body):
    status, answer = site.client.ask("PATCH", f"/hosts/{name}/", body)
    assert status == 200, answer


def test_members_stay_with_their_machine_whatever_the_host_is_called(site):
    home, other = site.machines[1], site.machines[3]  # both are reached by SSH
    key = site.machines.private_key
    name = site.create_cluster([home], size=1)
    host = site.client.get(f"/hosts/{home.name}/")
    assert (host["host_key"], host["advertise_address"]) == (
        home.host_key,
        home.address,
    )
    assert [member["cluster"] for member in host["member_list"]] == [name]
    assert abs(host["clock_ahead"]) < 5

    # The same machine, by another route.
    body = home.host_body(transport="ssh", name="again", jump_host=other.ssh_url())
    assert site.client.ask("POST", "/hosts/", body)[0] == 201
    again = wait_for_code(site, "again", "host_duplicate")
    assert home.name in again["reason"]
    assert again["jump_host_key"] == other.host_key
    assert site.client.get(f"/hosts/{home.name}/")["usable"]
    for removed in ("again", other.name):
        assert site.client.ask("DELETE", f"/hosts/{removed}/")[0] == 204

    # Another machine at the host's address is refused, even with its key accepted.
    change(site, home.name, address=other.ssh_url(), private_key=key)
    moved = wait_for_code(site, home.name, "host_key_changed")
    assert (moved["host_key"], moved["new_host_key"]) == (home.host_key, other.host_key)
    change(site, home.name, host_key=moved["new_host_key"])
    wait_for_code(site, home.name, "engine_changed")
    assert other.leftovers() == []

    change(
        site, home.name, address=home.ssh_url(), private_key=key, host_key=home.host_key
    )
    site.wait_usable(home.name)
    site.wait_healthy(name)


@pytest.mark.parametrize("kind", ["systemd"], indirect=True)
def test_cloned_machine_is_usable_after_the_advised_command(site):
    original, clone = site.machines[0], site.machines[3]
    assert site.client.ask("DELETE", f"/hosts/{clone.name}/")[0] == 204
    clone.run("cat >/etc/machine-id", stdin=original.run("cat /etc/machine-id"))

    assert site.client.ask("POST", "/hosts/", clone.host_body())[0] == 201
    cure = wait_for_code(site, clone.name, "host_duplicate")["cure"]
    clone.run(cure.rpartition(": ")[2])
    clone.reboot()

    site.wait_usable(clone.name)
    assert site.client.get(f"/hosts/{original.name}/")["usable"]
