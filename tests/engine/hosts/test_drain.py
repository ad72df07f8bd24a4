"""Draining a host, on fake machines, through every interface."""

import io
import json

import pytest
from django.core.management import call_command

from clusters import actions
from clusters.core.errors import NotFoundError, SpecError
from clusters.core.request import ClusterRequest
from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.models import Host, Member, Operation
from clusters.queries import ChangeRequest
from clusters.queries.members.drain import DrainRequest
from tests.engine.conftest import ACTOR
from tests.engine.move_helpers import add_targets, get_layout

ROUTE = "/api/v1/hosts/world/drain/"
PAGE = "/hosts/world/drain/"


@pytest.fixture
def two_clusters(arrange, finish, world):
    """Run the clusters `a` and `b` on world, m1 and m2; m3 and m4 are empty."""

    def make():
        add_targets(world, 4)
        for name in "ab":
            hosts = ("world", "m1", "m2")
            request = ClusterRequest(name=name, hosts=hosts, accept=("no_tls",))
            assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"

    arrange("two clusters on three machines", make)
    sweep.check_clusters()


def drain(*hosts, accept=()):
    request = DrainRequest(host="world", hosts=hosts)
    return actions.drain_host(ACTOR, request, accept=accept)


def get_refusal(*hosts, accept=()):
    """Return the problems of a refused drain, asserting that nothing was changed."""
    rows = Operation.objects.count(), Member.objects.count()
    with pytest.raises(SpecError) as error:
        drain(*hosts, accept=accept)
    assert (Operation.objects.count(), Member.objects.count()) == rows
    assert not Host.objects.get(name="world").is_drained
    return {problem.code: str(problem.text) for problem in error.value.problems}


def test_all_clusters_move_by_load_and_a_repeat_starts_nothing(two_clusters, finish):
    operations = drain().operations

    assert [each.cluster_name for each in operations] == ["a", "b"]
    assert Host.objects.get(name="world").is_drained
    assert drain().operations == operations
    assert [finish(each).state for each in operations] == ["succeeded"] * 2
    assert (get_layout("a")["etcd4"], get_layout("b")["etcd4"]) == ("m3", "m4")
    assert not Member.objects.filter(host__name="world").exists()
    assert drain().operations == ()


def test_two_clusters_get_different_ports_on_one_host(two_clusters):
    drain("m3")

    members = Member.objects.filter(host__name="m3")
    assert len({port for m in members for port in (m.client_port, m.peer_port)}) == 4


def test_one_cluster_that_cannot_move_refuses_the_whole_drain(two_clusters, finish):
    stop = actions.change_members(
        ACTOR, "b", ChangeRequest(kind="stop", member="etcd1")
    )
    assert get_refusal()["operation_running"].startswith("b: ")
    finish(stop)
    assert "etcdpanel cluster show b" in get_refusal()["member_down"]
    assert list(get_refusal("m9")) == ["host_unknown"]
    with pytest.raises(NotFoundError):
        actions.drain_host(ACTOR, DrainRequest(host="m9"))


def test_an_unreachable_host_points_to_replace(two_clusters, world):
    world.stop_engine()
    full_check.observe_host(Host.objects.get(name="world"))

    assert "replace them" in get_refusal()["source_unreachable"]


def test_a_store_stays_if_that_is_accepted(store):
    assert list(get_refusal()) == ["store_stays"]

    assert drain(accept=["store_stays"]).operations == ()
    assert Host.objects.get(name="world").is_drained


def test_an_accepted_outage_applies_only_to_the_cluster_that_has_one(
    create, finish, world
):
    finish(create("a", size=1))
    finish(create("b"))
    add_targets(world, 3)
    sweep.check_clusters()
    assert list(get_refusal()) == ["no_tls", "breaks_quorum"]

    single, three = drain(accept=["no_tls", "breaks_quorum"]).operations

    assert "breaks_quorum" not in three.request["accept"]
    assert (finish(single).state, finish(three).state) == ("succeeded", "succeeded")
    assert sorted(get_layout("b").values()) == ["m1", "m2", "m3"]


def test_rest_previews_and_drains(two_clusters, admin_client):
    def post(body, query=""):
        return admin_client.post(ROUTE + query, body, content_type="application/json")

    plan = post({"hosts": ["m3"]}, "?dry_run=true").json()
    assert (plan["drained"], plan["operations"], plan["errors"]) == (False, [], {})
    assert plan["clusters"][0]["moves"] == [
        {"member": "etcd1", "from_host": "world", "successor": "etcd4", "to_host": "m3"}
    ]
    assert plan["clusters"][0]["endpoints"]["lost"][0].startswith("http://10.0.0.100:")
    assert list(post({"hosts": "m3", "to": 1}).json()["errors"]) == ["hosts", "to"]

    response = post({})

    assert (response.status_code, response.json()["drained"]) == (202, True)
    assert [each["cluster"] for each in response.json()["operations"]] == ["a", "b"]


def test_the_page_drains_only_the_plan_that_it_showed(two_clusters, admin_client):
    page = admin_client.get(PAGE)
    assert "etcd4 (m4)" in page.content.decode()
    previewed = {"previewed": page.context["drain"].fingerprint}

    assert admin_client.post(PAGE, previewed | {"hosts": "m4"}).status_code == 409
    assert admin_client.post(PAGE, {"hosts": "m1"}).status_code == 422
    assert not Operation.objects.filter(kind="move").exists()
    response = admin_client.post(PAGE, previewed | {"wait_for_clients": "on"})

    assert response.url == "/operations/"
    moves = Operation.objects.filter(kind="move")
    assert [each.request["wait_for_clients"] for each in moves] == [True, True]


def test_the_command_previews_and_drains(two_clusters):
    def run(*arguments):
        call_command("drain_host", "world", *arguments, stdout=(out := io.StringIO()))
        return out.getvalue()

    assert "etcd1 (world) -> etcd4 (m4)" in run("--to", "m3,m4", "--dry-run")
    assert not Host.objects.get(name="world").is_drained
    assert "a: Clients lose: http://10.0.0.100:" in run()
    again = json.loads(run("--json"))
    assert [each["cluster"] for each in again["operations"]] == ["a", "b"]


def test_a_refused_dry_run_claims_no_effect(two_clusters, capsys):
    with pytest.raises(SystemExit):
        call_command("drain_host", "world", "--to", "absent", "--dry-run")
    shown = capsys.readouterr().out
    assert "no new members" not in shown
    assert shown.endswith("world is unchanged.\n")
