"""A new panel takes over a cluster with TLS, given only its hosts and a destination."""

import pytest

from tests.etcd_auth import add_user, enable_auth
from tests.scenarios.machines.observing import wait_for
from tests.scenarios.machines.site import Site
from tests.scenarios.tls import renewing
from tests.scenarios.tls.test_authentication import take_snapshot
from tests.scenarios.tls.test_key_backups import add_destination
from tests.tls_clients import issue
from tests.up.panels import until

pytestmark = pytest.mark.sampled(one_of=["kind"])


@pytest.fixture
def new(site, tmp_path_factory):
    """A second panel with the same machines as hosts."""
    other = Site(site.machines, lambda: tmp_path_factory.mktemp("new-panel"))
    try:
        other.start()
        yield other
    finally:
        other.stop()


@pytest.fixture
def vault(site, tmp_path):
    """A destination that the first panel has approved for CA keys."""
    add_destination(site.client, tmp_path)
    until(lambda: site.client.get("/destinations/vault/")["usable"])
    site.client.ask("PUT", "/destinations/vault/key-approval/", {"approved": True})
    yield tmp_path
    site.client.ask("DELETE", "/destinations/vault/?confirm=vault")


def test_a_new_panel_resizes_and_renews_the_cluster_of_a_lost_one(site, new, vault):
    old, name = site.client, site.create_cluster(tls=True)
    base, app = f"/clusters/{name}", issue(old, name, "app")
    add_user(old, name, "app", prefix="key-")
    enable_auth(old, name)
    until(lambda: list(vault.glob("*/tls-keys.age")))
    starts = [member["started_at"] for member in old.started(name)]
    serials = renewing.wait_confirmed(old, name)
    body = {"confirm": name}

    with site.running_writer(name, app.trust) as writer:
        site.panel.end()
        try:
            assert len(until(lambda: new.client.get("/hosts/m1/")["foreign_members"]))
            refused = new.client.ask("POST", f"{base}/take-over/", body)[1]
            assert refused["errors"]["name"][0]["code"] == "ca_keys_missing"
            add_destination(new.client, vault)
            until(lambda: new.client.get("/destinations/vault/")["usable"])
            status, found = new.client.ask("POST", f"{base}/take-over/", body)
            assert status == 201, found
            new.wait_healthy(name)
            renewing.wait_confirmed(new.client, name, serials)
            assert [m["started_at"] for m in new.client.started(name)] == starts
            assert writer.last_error == ""
        finally:
            site.panel.start()  # it was not lost after all

        wait_for(site, name, lambda c: c["verdict"]["code"] == "taken_over")
        status, answer = old.ask("POST", f"{base}/resize/", {"size": 5})
        assert (status, answer["code"]) == (409, "taken_over")
        new.wait_healthy(name)
        new.submit("POST", f"{base}/resize/", {"size": 5, "hosts": ["m4", "m1"]})
        renewed = renewing.renew(new.client, name)
        assert {renewing.served(e).serial for e in new.endpoints(name)} == renewed
    assert not writer.missing(new.endpoints(name)[-1])

    new.wait_healthy(name)
    assert take_snapshot(new.client, name)
    assert new.client.get(f"{base}/logs/")["lines"]
    assert site.delete_cluster(name)["kind"] == "disconnect"
    new.wait_healthy(name)
    new.delete_cluster(name)
    until(lambda: not any(machine.leftovers(name) for machine in site.machines))
