"""The create form and the dry run of a cluster that spans machines."""

import pytest

from clusters import queries
from clusters.core.request import ClusterRequest
from clusters.management.provisioning import _plan_lines
from clusters.models import Cluster, Host, Store
from tests.support import builders

HOSTS = ["m1", "m2", "m3"]


@pytest.fixture(autouse=True)
def _machines(docker):
    for number, zone in enumerate(["east", "east", "west"], 1):
        Host.objects.filter(pk=builders.host_row(f"m{number}").pk).update(
            address=f"ssh://root@127.0.0.{number + 1}",
            advertise_address=f"10.0.0.{number}",
            zone=zone,
        )


def test_the_form_shows_zones_and_selects_all_machines_at_once(visitor):
    choice = visitor.get("/clusters/new/").root.id("host-choice").text
    assert "m3 west" in choice
    assert "10.0.0.3" in choice
    assert "Select all 3 remote engines" in choice


def test_the_form_offers_the_warning_and_shows_addresses_and_losses(visitor):
    page = visitor.create(name="demo", hosts=HOSTS, tls="")
    assert page.status == 422
    assert "I accept: traffic between machines is not encrypted" in page.notes("hosts")
    plan = page.root.id("plan").text
    assert "m3 (west) · 10.0.0.3:23792" in plan
    assert "Losing zone east (etcd1, etcd3) leaves 1 of 3 voters: writes stop" in plan

    accepted = {"accept": "no_tls", "tls": ""}
    assert visitor.create(name="demo", hosts=HOSTS, **accepted).status == 302
    members = Cluster.objects.get().to_spec().members
    assert [m.published_address for m in members] == [
        "10.0.0.1",
        "10.0.0.3",
        "10.0.0.2",
    ]


def test_a_store_created_from_the_form_is_published_once_no_tls_is_accepted(visitor):
    fields = {"hosts": HOSTS, "bootstrap": "discovery_v3", "intent": "make_store"}
    assert "without TLS" in visitor.create(**fields).notes("discovery.store")
    assert not Store.objects.exists()
    assert visitor.create(**fields, accept="no_tls").status == 302
    assert Store.objects.get().cluster.bind_address == "10.0.0.1"


def test_a_dry_run_prints_who_connects_and_what_each_loss_costs():
    request = ClusterRequest(name="demo", hosts=tuple(HOSTS), accept=("no_tls",))
    lines = list(_plan_lines(queries.preview_cluster(request)))
    assert "Losing m1 (etcd1) leaves 2 of 3 voters: writes continue." in lines
    assert any(line.startswith("Every machine that reaches 10.0.0.1") for line in lines)
