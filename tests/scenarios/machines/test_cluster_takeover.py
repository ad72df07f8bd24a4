"""A new panel takes over a cluster with TLS, given only its hosts and a destination."""

from operator import itemgetter

import pytest

from tests.scenarios.machines.observing import wait_for
from tests.scenarios.machines.site import Site
from tests.scenarios.tls import renewing
from tests.scenarios.tls.test_authentication import take_snapshot
from tests.scenarios.tls.test_key_backups import add_destination
from tests.support.etcd import continuous_writer
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.support.tls.tls_clients import issue
from tests.up.panels import until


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
    site.client.ask("DELETE", "/destinations/vault/?confirm=vault&accept=only_copies")


def take_over(new, name, vault):
    """Take the cluster over, after a refusal for the lack of the destination."""
    path, body = f"/clusters/{name}/take-over/", {"confirm": name}
    until(lambda: new.client.get("/hosts/m1/")["foreign_members"])

    def ask():
        return until(
            lambda: new.client.ask("POST", path, body),
            holds=lambda answer: answer[1].get("code") != "no_worker_answer",
        )

    assert ask()[1]["errors"]["name"][0]["code"] == "ca_keys_missing"
    add_destination(new.client, vault)
    until(lambda: new.client.get("/destinations/vault/")["usable"])
    # On a loaded machine, a host or a member may miss the search's time limit.
    until(ask, holds=lambda answer: answer[0] == 201)


def test_a_new_panel_resizes_and_renews_the_cluster_of_a_lost_one(
    site, new, vault, monkeypatch
):
    monkeypatch.setattr(continuous_writer, "ANSWER_SECONDS", 30.0)  # slow is not failed
    old, name = site.client, site.create_cluster(tls=True)
    base, app = f"/clusters/{name}", issue(old, name, "app")
    add_user(old, name, "app", prefix="key-")
    enable_auth(old, name)
    earlier = take_snapshot(old, name)
    # The panel is shared, so the destination also gets the files of other clusters.
    copied = until(
        lambda: old.get(f"/snapshots/{earlier}/"), holds=itemgetter("places")
    )
    folder = vault / copied["cluster_uuid"]
    until((folder / "tls-keys.age").exists)
    starts = [member["started_at"] for member in old.started(name)]
    serials = renewing.wait_confirmed(old, name)

    with site.running_writer(name, app.trust) as writer:
        site.panel.end()
        try:
            take_over(new, name, vault)
            renewing.wait_confirmed(new.client, name, serials)
            until(lambda: len(list(folder.glob("*.db.age"))) > 1)
            new.wait_healthy(name)
            new.submit("POST", f"{base}/resize/", {"size": 5, "hosts": ["m4", "m1"]})
            new.wait_healthy(name)
            assert [m["started_at"] for m in new.client.started(name)][:3] == starts
            renewed = renewing.renew(new.client, name)
            assert {renewing.served(e).serial for e in new.endpoints(name)} == renewed
            written = list(writer.kept)
            assert written == [f"key-{n + 1}" for n in range(len(written))]
        finally:
            site.panel.start()  # it was not lost after all

        wait_for(site, name, lambda c: c["verdict"]["code"] == "taken_over")
        status, answer = old.ask("POST", f"{base}/resize/", {"size": 5})
        assert (status, answer["code"]) == (409, "taken_over")
        assert site.delete_cluster(name)["kind"] == "disconnect"
    assert not writer.missing(new.endpoints(name)[-1])
    assert {renewing.served(e).serial for e in new.endpoints(name)} == renewed

    new.wait_healthy(name)
    listed = new.client.get(f"{base}/snapshots/")["results"]
    assert earlier in {snapshot["id"] for snapshot in listed}
    assert new.client.get(f"{base}/logs/")["lines"]
    new.delete_cluster(name)
    until(lambda: not any(machine.leftovers(name) for machine in site.machines))
