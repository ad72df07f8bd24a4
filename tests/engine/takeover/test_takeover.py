"""A new panel takes over a running cluster from its members."""

from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.actions.members.takeover import survey_takeover, take_over_cluster
from clusters.core.epochs import record_labels, record_name
from clusters.core.errors import PanelError
from clusters.core.request import DiscoveryRequest
from clusters.engine import sweep, wiring
from clusters.models import (
    AuditEntry,
    Cluster,
    Host,
    Member,
    Operation,
    Snapshot,
    StepRecord,
    SupersededMember,
)
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_off, power_on
from tests.engine.takeover.conftest import changes, observe, start_new_panel, take_over

pytestmark = pytest.mark.guarantee


def definition():
    """Return what a takeover must reproduce."""
    spec = Cluster.objects.get(name="a").to_spec()
    members = tuple(
        replace(m, volume=spec.volume(m), etcd_id=spec.member_id(m), initial_cluster="")
        for m in spec.members
    )
    return replace(spec, members=members, token=""), queries.cluster_page(
        "a"
    ).cluster_id


def refusal(**options):
    """Return the code and the message of a takeover that must store nothing."""
    clusters = Cluster.objects.count()
    with pytest.raises(PanelError) as refused:
        take_over(**options)
    assert Cluster.objects.count() == clusters
    return refused.value.code, str(refused.value)


@pytest.mark.parametrize("alias", ["Store", "my_store"])
def test_an_advertised_alias_is_kept_as_it_is_written(alias, form):
    form(size=1, member_aliases={"etcd1": (alias,)}, advertised_hosts=(alias,))
    start_new_panel()

    take_over()

    spec = Cluster.objects.get().to_spec()
    assert spec.client_url(spec.members[0]) == f"http://{alias}:2379"


@pytest.fixture
def spanning(form_on_machines):
    form_on_machines(5, 3)
    observe()


@pytest.mark.parametrize(
    "wanted",
    [
        {"options": {"snapshot_count": 5000}},
        {"bootstrap": "dns_srv", "discovery": DiscoveryRequest(domain="a.test")},
    ],
    ids=["static", "dns_srv"],
)
def test_the_definition_is_reproduced_and_no_member_is_touched(wanted, form, world):
    form(version="3.7.4", **wanted)
    before = definition()
    start_new_panel()
    calls = changes(world)

    survey_takeover(ACTOR, "a")
    assert not Cluster.objects.exists()
    take_over()

    assert changes(world) == calls
    assert observe().outdated is None
    assert definition() == before
    assert sweep.check_clusters() == 0
    assert_healthy(3)
    page = queries.host_page("world")
    assert (page.foreign_members, page.orphans) == ((), ())
    entry = AuditEntry.objects.get(action="cluster.take_over")
    assert entry.new["members"] == ["etcd1 (world)", "etcd2 (world)", "etcd3 (world)"]


def test_members_keep_their_machines(spanning, change):
    assert change("resize", size=5).state == "succeeded"
    before = definition()
    start_new_panel()

    take_over()

    observe()
    assert definition() == before
    assert_healthy(5)


def test_a_cluster_from_a_discovery_store_becomes_a_static_one(store, create, finish):
    started = create(version="3.5.36", bootstrap="discovery_v2")
    assert finish(started).state == "succeeded"
    start_new_panel()

    take_over()

    assert observe().bootstrap == "static"
    assert_healthy(3)
    assert refusal(name="meet")[0] == "members_not_found"


def test_every_operation_works_and_spares_the_other_clusters(
    cluster, create, finish, change, world
):
    assert finish(create("b")).state == "succeeded"
    start_new_panel()
    driver = wiring.driver_for(Host.objects.get())
    others = [driver.find_instance(f"b-etcd{number}") for number in (1, 2, 3)]
    take_over()
    observe()

    assert change("resize", size=5).state == "succeeded"
    assert change("restart", member="etcd1").state == "succeeded"
    assert change("configure", options={"snapshot_count": 900}).state == "succeeded"
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    restore = actions.restore_in_place(
        ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"
    observe()
    assert_healthy(5)
    assert finish(actions.delete_cluster(ACTOR, "a", confirm="a")).state == "succeeded"
    sweep.check_hosts()

    left = [name for names in world.things().values() for name in names]
    assert left
    assert all(name.startswith("b-") for name in left)
    assert [driver.find_instance(other.name) for other in others] == others
    assert {m.cluster for m in queries.host_page("world").foreign_members} == {"b"}


def test_a_stopped_member_stays_stopped_until_it_is_started(cluster, change):
    assert change("stop", member="etcd2").state == "succeeded"
    start_new_panel()

    found = take_over()

    assert "etcd2 is not running" in str(found.definition.differences[0])
    observe()
    assert sweep.check_clusters() == 0
    assert change("start", member="etcd2").state == "succeeded"
    assert_healthy(3)


def test_without_an_answer_the_member_list_is_unknown(cluster, world, change):
    for number in (1, 2, 3):
        driver = wiring.driver_for(Host.objects.get())
        driver.stop_instance(driver.find_instance(f"a-etcd{number}").id)
    before = definition()
    start_new_panel()

    assert refusal()[0] == "member_list_unknown"
    take_over(accept=["member_list_unknown"])

    observe()
    for number in (1, 2, 3):
        driver.start_instance(driver.find_instance(f"a-etcd{number}").id)
    Member.objects.update(stopped_at=None)
    observe()
    assert definition() == before
    assert_healthy(3)


def test_a_missing_host_is_refused_by_its_members_name(spanning, world, change):
    world.remove("a-etcd3")
    start_new_panel()
    calls = changes(world)

    code, message = refusal()

    assert (code, changes(world)) == ("host_missing", calls)
    assert "etcd3 (http://10.0.0.3:" in message
    take_over(accept=["host_missing"])
    assert Cluster.objects.get().old_data == []
    observe()
    assert change("align").state == "succeeded"
    assert_healthy(2)


def test_a_former_member_is_left_out(spanning, world, change):
    power_off(world, "m3")
    observe()
    assert change("remove", member="etcd3", accept=["size_even"]).state == "succeeded"
    observe()
    before = definition()
    power_on(world, "m3")
    start_new_panel()
    assert len(queries.host_page("m3").foreign_members) == 3

    take_over()

    observe()
    assert definition()[0].members == before[0].members
    assert_healthy(2)


def test_a_voter_whose_peer_url_is_being_changed_is_no_former_member(cluster):
    spec = cluster.to_spec()
    member = spec.member("etcd3")
    new_url = spec.peer_url(member).replace("http:", "https:")
    etcd = wiring.build_backends(spec).etcd(spec).membership("etcd1")
    (listed,) = (one for one in etcd.listed() if one.name == member.name)
    etcd.update_peer_url(listed.id, new_url)
    start_new_panel()

    problems = survey_takeover(ACTOR, "a").problems

    assert [(p.code, p.can_accept) for p in problems] == [
        ("takeover_unsupported", False)
    ]


def test_the_other_panels_epoch_does_not_stop_this_one(cluster, world, change):
    former = cluster.owner_label
    world.add_volume(record_name(former), record_labels(former, 10**17))
    start_new_panel()

    take_over()

    observe()
    assert change("restart", member="etcd1").state == "succeeded"


def test_requests_that_are_refused(cluster, world):
    assert refusal()[0] == "name_taken"
    start_new_panel()

    assert refusal(name="b")[0] == "members_not_found"
    assert refusal(name="A b")[0] == "name_invalid"
    assert refusal(panel="unknown")[0] == "members_not_found"
    with pytest.raises(PanelError, match="Type a to confirm"):
        take_over_cluster(ACTOR, "a", confirm="b")
    assert not Operation.objects.exists()
    assert AuditEntry.objects.filter(outcome="rejected").exists()


def test_of_two_panels_clusters_one_must_be_chosen(cluster, world):
    installation = cluster.owner_label
    labels = {"installation": "another-panel", "cluster": "a", "member": "etcd9"}
    world.add_instance(
        "a-etcd9", labels={f"io.etcdpanel.{k}": v for k, v in labels.items()}
    )
    start_new_panel()

    code, message = refusal()
    assert code == "several_panels"
    assert installation in message

    take_over(panel=installation[:8])
    observe()
    assert_healthy(3)
    assert [m.name for m in queries.host_page("world").foreign_members] == ["etcd9"]


def test_ports_that_were_given_to_another_cluster_are_refused(
    cluster, change, create, finish
):
    assert change("stop", member="etcd2").state == "succeeded"
    stopped = Member.objects.get(name="etcd2")
    start_new_panel()
    ports = {"client_ports": (stopped.client_port,), "peer_ports": (stopped.peer_port,)}
    started = create("b", size=1, accept=("size_one",), **ports)
    assert finish(started).state == "succeeded"

    assert refusal()[0] == "port_in_use"


def test_a_member_whose_host_returns_is_adopted(spanning, world):
    power_off(world, "m3")
    start_new_panel()
    take_over(accept=["host_missing"])
    observe()

    power_on(world, "m3")

    assert observe().outdated is not None
    actions.adopt_members(ACTOR, "a")
    observe()
    assert_healthy(3)


def test_a_restored_cluster_keeps_its_data_and_ids(cluster, finish):
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    restore = actions.restore_in_place(
        ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"
    observe()
    spec, cluster_id = definition()
    start_new_panel()

    take_over()

    observe()
    assert (definition()[0].members, definition()[1]) == (spec.members, cluster_id)
    assert_healthy(3)


def test_a_worker_in_a_container_is_on_the_network_only_while_it_probes(cluster, world):
    start_new_panel()
    world.put_panel_inside()

    assert survey_takeover(ACTOR, "a").problems == ()

    assert world.counts()[("join_network", "a-net")] == 3
    assert wiring.driver_for(Host.objects.get(name="world")).joined_networks() == set()


@pytest.mark.parametrize("is_same", [True, False])
def test_a_member_that_a_delete_skipped_is_removed_when_its_host_returns(
    spanning, world, finish, is_same
):
    start_new_panel()
    take_over()
    observe()
    power_off(world, "m3")
    observe()
    delete = actions.delete_cluster(ACTOR, "a", confirm="a", skip_unreachable=True)
    assert finish(delete).state == "succeeded"
    if not is_same:  # as if the other panel had created the member anew
        StepRecord.objects.update(result={"adopted": ["another ID"]})

    power_on(world, "m3")
    for _ in range(2):
        sweep.check_hosts()

    assert bool(world.things()["instances"]) != is_same
    assert "a-etcd3-data" in world.things()["volumes"]
    assert SupersededMember.objects.exists() == is_same
