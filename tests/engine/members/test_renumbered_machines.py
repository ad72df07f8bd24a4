"""Machines that get new addresses while they have members."""

import pytest
from cryptography import x509

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.core.request import ClusterRequest
from clusters.core.text import Text
from clusters.models import Cluster, Host, Observation, Operation, Snapshot
from clusters.queries import ChangeRequest
from tests.engine.backups.test_restore import get_revision, write_keys
from tests.engine.conftest import ACTOR
from tests.engine.machines import add_machines, renumber
from tests.engine.members.test_across_machines import (
    assert_settled,
    locations,
    observe,
)

HOSTS = ("m1", "m2", "m3")
RENUMBERED = [(f"m{number}", f"10.0.1.{number}") for number in (1, 2, 3)]


@pytest.fixture
def revision(world, form_on_machines):
    """Create a TLS cluster on three machines, and return its revision after writes."""
    form_on_machines(3, 3, tls=True)
    write_keys(world, "a", 5)
    observe()
    return get_revision("a")


def get_causes():
    rows = Observation.objects.filter(member__isnull=False).order_by("member__name")
    return [row.facts.get("cause", "") for row in rows]


def get_certified_addresses(world, member):
    files = world.files(f"a-{member}")
    return [
        str(address)
        for name in sorted(files)
        if b"BEGIN CERTIFICATE" in files[name] and "ca" not in name
        for address in x509.load_pem_x509_certificate(files[name])
        .extensions.get_extension_for_class(x509.SubjectAlternativeName)
        .value.get_values_for_type(x509.IPAddress)
        if not address.is_loopback
    ]


@pytest.mark.guarantee
@pytest.mark.parametrize("hosts", [(), HOSTS])
def test_a_recovery_uses_the_new_addresses(revision, world, finish, hosts):
    for host, address in RENUMBERED:
        renumber(world, host, address)
    observe()
    assert get_causes() == ["address_changed"] * 3
    verdict = queries.cluster_page("a").verdict
    assert "have new addresses. Recover the cluster" in verdict.do
    preview = queries.preview_recovery("a", hosts)
    assert [(m.host, m.new_address) for m in preview.members] == RENUMBERED
    assert preview.lost == "All members have their data, so no write is lost."
    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a", hosts=hosts))
    assert done.state == "succeeded", done
    assert (locations(), get_revision("a")) == (RENUMBERED, revision)
    assert get_certified_addresses(world, "etcd2") == ["10.0.1.2"] * 2
    assert_settled()


@pytest.mark.extended(unless={"is_rebooted": False})
@pytest.mark.parametrize("is_rebooted", [True, False])
def test_a_replacement_uses_the_new_address(revision, world, finish, is_rebooted):
    if is_rebooted:
        renumber(world, "m2", "10.0.1.2")
    else:
        world.change_address("10.0.0.2", "10.0.1.2")
        Host.objects.filter(name="m2").update(advertise_address="10.0.1.2")
    observe()
    assert get_causes() == ["", "address_changed", ""]
    assert "has a new address. Replace etcd2" in queries.cluster_page("a").verdict.do
    brief = Cluster.objects.get().observation.facts["brief"]
    assert str(Text.from_json(brief["act"])) == "Replace etcd2"
    done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    assert done.state == "succeeded", done
    assert (locations()[1], get_revision("a")) == (("m2", "10.0.1.2"), revision)
    assert get_certified_addresses(world, "etcd2") == ["10.0.1.2"] * 2
    assert_settled()


def test_a_recovery_replaces_a_bind_address_that_the_machine_lost(
    world, transactional_db, finish
):
    add_machines(world, ("",))
    request = ClusterRequest(name="a", hosts=("m1",), bind_address="10.0.0.1", tls=True)
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    world.change_address("10.0.0.1", "10.0.1.1")
    for member in ("etcd1", "etcd2", "etcd3"):
        world.crash(f"a-{member}")
    Host.objects.update(advertise_address="10.0.1.1")
    observe()
    assert get_causes() == ["address_changed"] * 3
    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a"))
    assert done.state == "succeeded", done
    assert Cluster.objects.get().bind_address == "10.0.1.1"
    assert get_certified_addresses(world, "etcd2") == ["10.0.1.1"] * 2
    assert_settled()


def test_a_hung_member_is_restarted_although_its_host_has_another_address(
    revision, world
):
    Host.objects.filter(name="m2").update(advertise_address="10.0.1.2")
    world.freeze("a-etcd2")
    observe()
    assert queries.cluster_page("a").next_act.words == "Restart etcd2"


def test_a_member_that_answers_at_its_address_needs_no_new_one(revision):
    Host.objects.filter(name="m2").update(advertise_address="10.0.1.2")
    assert_settled()
    assert get_causes() == [""] * 3


@pytest.mark.guarantee
def test_no_member_is_removed_while_an_address_is_wrong(revision, world, finish):
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    renumber(world, "m1", "10.0.1.1")
    renumber(world, "m2", "10.0.1.2", tell_panel=False)
    observe()
    assert get_causes() == ["address_changed", "address_not_here", ""]
    before = world.things(), locations()

    def assert_rejected(operation, code):
        done = finish(operation)
        assert (done.state, done.code) == ("rejected", code), done
        assert (world.things(), locations()) == before

    options = {"confirm": "a", "accept": ["can_return"]}
    assert_rejected(actions.recover_cluster(ACTOR, "a", **options), "path_blocked")
    restore = actions.restore_in_place(ACTOR, Snapshot.objects.get().pk, confirm="a")
    assert_rejected(restore, "address_not_here")
    Host.objects.filter(name="m2").update(advertise_address="10.0.1.2")
    world.block_path("panel", "10.0.1.2")
    assert_rejected(actions.recover_cluster(ACTOR, "a", confirm="a"), "path_blocked")


@pytest.mark.guarantee
def test_a_repair_sets_restart_policies_although_another_member_fails(
    revision, world, finish
):
    for member in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{member}")
    world.refuse("create_instance", "a-etcd3")
    observe()
    done = finish(Operation.objects.get(kind="repair"))
    assert (done.state, done.code) == ("failed", "refused")
    for host, address in (("m1", "10.0.0.1"), ("m2", "10.0.0.2")):
        renumber(world, host, address)  # only a reboot
    observe()
    assert queries.cluster_page("a").verdict.state == "degraded"
    assert Cluster.objects.get().observation.facts["serving"] == 2


def test_every_refusal_leads_to_the_recovery_of_a_member_without_its_address(
    world, transactional_db, finish
):
    add_machines(world, ("",))
    request = ClusterRequest(
        name="a", size=1, hosts=("m1",), bind_address="10.0.0.7", tls=True
    )
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    observe()
    world.change_address("10.0.0.7", "10.0.0.1")
    world.crash("a-etcd1")
    observe()
    assert "no longer has its address" in queries.cluster_page("a").verdict.why

    cure = "etcdpanel cluster recover a"
    for wanted in (
        ChangeRequest(kind="bind", bind_address="10.0.0.1"),
        ChangeRequest(kind="restart", member="etcd1"),
        ChangeRequest(kind="restart"),
    ):
        with pytest.raises(SpecError, match=cure):
            actions.change_members(ACTOR, "a", wanted)
    with pytest.raises(SpecError, match=cure):
        actions.replace_member(ACTOR, "a", "etcd1")

    assert finish(actions.recover_cluster(ACTOR, "a", confirm="a")).state == "succeeded"
    assert "no write was lost" in queries.recovery_report("a").lost
