"""A database that is older than the members' revocation lists never shortens them."""

import pytest

from clusters import actions
from clusters.actions.takeover import mark_restored, take_over
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import BackendError
from clusters.core.text import quote
from clusters.drivers.memory import MemoryDriver
from clusters.engine import wiring
from clusters.engine.health import full_check
from clusters.engine.tls import delivery
from clusters.engine.tls.revocation_lists import merge_list
from clusters.models import ClientCertificate, Cluster, Host
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.tls.client_certificates import certificate_list
from tests.engine.conftest import ACTOR
from tests.engine.tls.test_delivery import (
    MEMBERS,
    check_again,
    instance,
    revoked,
    warnings,
)
from tests.support.tls.aged_certificates import age

pytestmark = pytest.mark.guarantee

ALONE = {"accept": ["breaks_quorum", "drops_certificates"], "confirm": "a"}


def revoke(name):
    serial = issue_certificate(ACTOR, "a", name=name).serial
    revoke_certificate(ACTOR, "a", serial, no_restart=True)
    return serial


def forget_revocations():
    """Revoke two certificates, and go back to when only the first had been issued."""
    known, later = revoke("known"), revoke("later")
    delivery.deliver_due()
    ClientCertificate.objects.filter(serial=later).delete()
    ClientCertificate.objects.update(revoked_at=None, revoked_by="", connections="")
    return {known, later}


def restore_panel():
    mark_restored()
    take_over(ACTOR)


def put_list(content, member="etcd1"):
    driver = wiring.driver_for(Host.objects.get())
    found = driver.find_instance(instance(member))
    driver.put_files(found.id, {"revoked.crl": content})


def lists(world):
    return [revoked(world, each.name) for each in Cluster.objects.get().members.all()]


def run(finish, kind, **fields):
    request = ChangeRequest(kind=kind, **fields)
    return finish(actions.change_members(ACTOR, "a", request, **ALONE))


def test_a_takeover_shows_the_members_revocations(form):
    form(tls=True)
    forget_revocations()
    restore_panel()

    delivery.deliver_due()

    shown = {row.name: row.status for row in certificate_list("a")}
    assert shown == {"known": "revoked", "unknown": "revoked"}


def test_a_revocation_keeps_the_earlier_ones(form, world):
    form(tls=True)
    expected = forget_revocations() | {revoke("next")}
    delivery.deliver_due()
    assert lists(world) == [expected] * 3


def test_a_renewal_keeps_them(form, world):
    form(tls=True)
    expected = forget_revocations()
    age("a", 100)
    check_again()
    assert lists(world) == [expected] * 3


@pytest.mark.parametrize(
    ("kind", "fields"),
    [
        ("restart", {}),
        ("configure", {"options": {"max_txn_ops": 256}}),
        ("rotate_ca", {}),
        ("add", {}),
    ],
)
def test_an_operation_keeps_them_and_gives_them_to_new_members(
    form, world, finish, kind, fields
):
    form(tls=True, size=1)
    expected = forget_revocations()

    request = ChangeRequest(kind=kind, **fields)
    accept = [*ALONE["accept"], "size_even", "lowers_tolerance"]
    started = actions.change_members(ACTOR, "a", request, accept=accept, confirm="a")

    assert finish(started).state == "succeeded"
    assert lists(world) == [expected] * (2 if kind == "add" else 1)


def test_a_member_that_had_missed_them_gets_them_from_the_others(form, world):
    form(tls=True)
    empty = world.files(instance())["revoked.crl"]
    expected = forget_revocations()
    put_list(empty)
    restore_panel()

    delivery.deliver_due()
    delivery.deliver_due()

    assert lists(world) == [expected] * 3


def test_a_list_is_not_written_while_it_cannot_be_read(form, world, monkeypatch):
    def fail(*_):
        raise BackendError(quote("Permission denied"), code="refused")

    form(tls=True)
    earlier, last = forget_revocations(), revoke("next")
    with monkeypatch.context() as patch:
        patch.setattr(MemoryDriver, "read_public_file", fail)
        check_again()
    assert lists(world) == [earlier] * 3

    check_again()
    assert lists(world) == [earlier | {last}] * 3


def test_a_damaged_list_is_replaced_with_those_of_the_others(form, world):
    form(tls=True)
    expected = forget_revocations() | {revoke("next")}
    put_list(b"damaged")
    delivery.deliver_due()
    assert [revoked(world, member) for member in MEMBERS] == [expected] * 3


def test_a_restored_panel_keeps_the_only_list_if_it_is_damaged(form, world, finish):
    cluster = form(tls=True, size=1)
    forget_revocations()
    put_list(b"damaged")
    restore_panel()
    revoke("next")

    check_again()
    check_again()

    assert "is damaged" in warnings()["tls_files_overdue"].what
    assert run(finish, "restart").state == "failed"
    assert world.files(instance())["revoked.crl"] == b"damaged"
    full_check.observe_cluster(cluster)
    assert run(finish, "replace_ca").state == "succeeded"
    assert revoked(world) == set()


def test_a_restart_repairs_a_damaged_list_that_the_panel_knew(form, world, finish):
    form(tls=True, size=1)
    serial = revoke("app")
    delivery.deliver_due()
    put_list(b"damaged")

    assert run(finish, "restart").state == "succeeded"
    assert revoked(world) == {serial}


def test_the_list_of_a_replaced_ca_is_not_merged(form, world, finish):
    cluster = form(tls=True, size=1)
    revoke("app")
    delivery.deliver_due()
    missed = world.files(instance())["revoked.crl"]
    assert run(finish, "replace_ca").state == "succeeded"

    assert not merge_list(cluster, missed)
    assert certificate_list("a") == ()
