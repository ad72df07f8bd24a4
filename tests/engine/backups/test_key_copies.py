"""CA keys go only to approved destinations, and a restore gets the right CAs."""

import json
import shutil

import pytest
from django.db.models import QuerySet

from clusters import actions, queries
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.backups import destination
from clusters.backups.encryption import decrypt_stream, encrypt_stream
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.errors import SpecError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.tls_state import TlsMode, TlsState
from clusters.engine import wiring
from clusters.models import (
    AuditEntry,
    ClientCertificate,
    Cluster,
    Destination,
    KeyCopy,
    Snapshot,
    TlsDelivery,
)
from clusters.models.secrets.credentials import encrypt_login
from clusters.models.tls.authorities import create_authority, signing_pair
from clusters.queries.backups.destinations import clusters_without_key_copy
from clusters.queries.backups.restore_preview import preview_restore
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import lock_quickly

pytestmark = pytest.mark.guarantee

AT_ONCE = {"accept": ["breaks_quorum", "drops_certificates"], "confirm": "a"}


@pytest.fixture
def add(monkeypatch, settings, tmp_path):
    """Return a function that adds a folder, without the slow key derivation."""
    settings.PANEL_HOME = tmp_path / "home"
    monkeypatch.setattr(destination, "lock_identity", lock_quickly)

    def add_folder(name, passphrase="correct horse"):
        (folder := tmp_path / name).mkdir(exist_ok=True)
        request = destination_request(
            name=name,
            where=DestinationAddress(address=str(folder)),
            secrets=DestinationSecrets(passphrase=passphrase),
        )
        actions.add_destination(ACTOR, request)
        return folder

    return add_folder


@pytest.fixture
def taken(add, form):
    form("snapshot", tls=True, server_names=("lb.test",))
    return Snapshot.objects.get()


@pytest.fixture
def vault(add, taken):
    folder = add("vault")
    actions.approve_destination(ACTOR, "vault")
    sync_destinations()
    return folder


@pytest.fixture
def delete(finish):
    def delete_cluster(name):
        done = finish(actions.delete_cluster(ACTOR, name, confirm=name, snapshot=False))
        assert done.state == "succeeded"

    return delete_cluster


def key_files(folder):
    return list(folder.glob("*/tls-keys.age"))


def identity():
    return Destination.objects.get(name="vault").secrets.identity


def saved(folder):
    (file,) = key_files(folder)
    return json.loads(b"".join(decrypt_stream([file.read_bytes()], identity())))


def cas(name):
    rows = Cluster.objects.get(name=name).authorities
    return list(rows.values_list("client_certificate", "peer_certificate"))


def preview(row, name="b", **settings):
    chosen = RestoreSettings(**settings)
    return preview_restore(row.pk, name, hosts=(), accept=(), settings=chosen).cas


def revoked(name):
    rows = ClientCertificate.objects.filter(authority__cluster__name=name)
    return set(rows.exclude(revoked_at=None).values_list("serial", flat=True))


def test_keys_reach_only_approved_destinations_and_stay_current(add, taken, tmp_path):
    plain, other, vault = add("plain", ""), add("other"), add("vault")
    with pytest.raises(SpecError) as refused:
        actions.approve_destination(ACTOR, "plain")
    assert refused.value.code == "not_encrypted"
    sync_destinations()
    assert clusters_without_key_copy() == ("a",)

    actions.approve_destination(ACTOR, "vault")
    sync_destinations()
    assert clusters_without_key_copy() == ()
    assert queries.destination_row("vault").key_copies == 1
    serial = issue_certificate(ACTOR, "a", name="app").serial
    sync_destinations()
    (record,) = saved(vault)["authorities"][0]["issued"]
    assert (record["serial"], record["revoked_at"]) == (serial, "")
    revoke_certificate(ACTOR, "a", serial)
    sync_destinations()
    assert saved(vault)["authorities"][0]["issued"][0]["revoked_at"]
    assert key_files(plain) == key_files(other) == []
    everything = [path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()]
    assert not any(b"PRIVATE KEY" in content for content in everything)
    assert "PRIVATE KEY" not in str(list(KeyCopy.objects.values()))

    key_files(vault)[0].unlink()
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    assert saved(vault)["cluster"] == "a"

    actions.approve_destination(ACTOR, "vault", approved=False)
    sync_destinations()
    assert (key_files(vault), KeyCopy.objects.count()) == ([], 0)


def test_a_copy_beside_a_cluster_never_shares_its_cas(vault, taken, finish, delete):
    original = cas("a")
    assert preview(taken) == "new"
    with pytest.raises(SpecError) as refused:
        preview(taken, tls=False)
    assert refused.value.code == "tls_required"
    assert finish(actions.restore_as_new(ACTOR, taken.pk, "b")).state == "succeeded"
    assert Cluster.objects.get(name="b").server_names == ["lb.test"]
    assert set(cas("b")[0]).isdisjoint(original[0])

    delete("a")
    assert (preview(taken, "c"), preview(taken, "c", new_cas=True)) == ("same", "new")
    assert finish(actions.restore_as_new(ACTOR, taken.pk, "c")).state == "succeeded"
    assert cas("c") == original
    assert preview(taken, "d") == "new"


def test_a_client_ca_that_was_supplied_to_another_cluster_is_not_restored(
    vault, taken, create, delete
):
    ca = signing_pair(Cluster.objects.get().authorities.get(), "client")
    delete("a")
    assert preview(taken) == "same"
    create("c", tls=True, ca_certificate=ca.certificate, ca_key=ca.key)
    assert preview(taken) == "new"


def test_no_revocation_is_lost_with_a_deleted_cluster(vault, taken, finish, delete):
    """Neither one that was not copied yet, nor one of a successor with the same CAs."""
    first, second = (issue_certificate(ACTOR, "a", name=n).serial for n in "xy")
    revoke_certificate(ACTOR, "a", first)
    delete("a")
    assert finish(actions.restore_as_new(ACTOR, taken.pk, "b")).state == "succeeded"
    assert revoked("b") == {first}
    revoke_certificate(ACTOR, "b", second)
    delete("b")
    sync_destinations()
    actions.restore_as_new(ACTOR, taken.pk, "c")
    assert revoked("c") == {first, second}


def test_keys_are_read_from_the_destination_alone(vault, add, taken, delete, settings):
    create_authority(Cluster.objects.get(), 2)
    rotating = TlsState(mode=TlsMode.ON, trusted=(1, 2), issuer=1)
    Cluster.objects.update(tls=rotating.as_json())
    original = cas("a")
    delete("a")
    sync_destinations()
    actions.remove_destination(ACTOR, "vault", confirm="vault")
    assert preview(taken) == "new"
    shutil.rmtree(settings.PANEL_HOME / "snapshots" / taken.cluster_uuid)
    wiring.get_snapshot_catalog().maintain()

    add("vault")
    sync_destinations()
    restored = actions.restore_as_new(ACTOR, taken.pk, "b").cluster
    assert (cas("b"), restored.to_spec().tls) == (original, rotating)


def test_a_damaged_key_file_leads_to_new_cas(vault, add, taken, delete):
    good, key, (file,) = saved(vault), identity(), key_files(vault)
    delete("a")
    (first,) = good["authorities"]
    for content in (
        [],
        good | {"format": 2},
        good | {"issuer": 7},
        good | {"saved_at": None},
        good | {"cluster_uuid": "other"},
        good | {"authorities": ["text"]},
        good | {"authorities": [first | {"client_key": first["peer_key"]}]},
        good | {"authorities": [first | {"issued": [{"serial": 1}]}]},
    ):
        actions.remove_destination(ACTOR, "vault", confirm="vault")
        file.write_bytes(b"".join(encrypt_stream([json.dumps(content).encode()], key)))
        add("vault")
        sync_destinations()
        assert preview(taken) == "new"


def test_keys_are_deleted_with_the_last_snapshot(vault, taken, delete):
    delete("a")
    actions.delete_snapshot(ACTOR, taken.pk)
    sync_destinations()
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    assert key_files(vault) == []


@pytest.mark.parametrize("is_newer", [True, False])
def test_keys_of_a_cluster_newer_than_the_database_stay(
    add, create, finish, delete, is_newer
):
    folder = add("vault")
    actions.approve_destination(ACTOR, "vault")
    assert finish(create("a", tls=True)).state == "succeeded"
    sync_destinations()
    assert key_files(folder)
    delete("a")
    KeyCopy.objects.all().delete()
    if is_newer:  # as after a restore of the panel
        QuerySet(AuditEntry).delete()
    Destination.objects.update(listed_at=None)

    sync_destinations()

    assert bool(key_files(folder)) == is_newer


def test_a_snapshot_from_before_tls_is_restored_with_tls(taken):
    del taken.manifest["create"]["tls"]
    taken.save()
    assert preview(taken) == "new"
    Cluster.objects.update(tls={})
    assert (preview(taken), preview(taken, tls=True)) == ("none", "new")


def warning_codes():
    return [warning.code for warning in queries.cluster_page("a").warnings]


@pytest.mark.parametrize("has_row", [True, False])
def test_an_older_database_does_not_overwrite_newer_cas(
    vault, taken, change, delete, has_row
):
    backup = back_up()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    current = cas("a")
    sync_destinations()
    newer = saved(vault)
    assert newer["issuer"] == 2
    backup.put_back()
    if not has_row:  # the destination was approved after the backup
        KeyCopy.objects.all().delete()

    for name in "xy":
        issue_certificate(ACTOR, "a", name=name)
        actions.check_destination(ACTOR, "vault")
        sync_destinations()
        assert saved(vault) == newer
        assert warning_codes() == ["key_copy_newer"]
    assert queries.destination_row("vault").usable

    delete("a")
    sync_destinations()
    assert saved(vault) == newer
    actions.restore_as_new(ACTOR, taken.pk, "b")
    assert cas("b") == current


def test_keys_are_saved_again_once_a_newer_file_is_deleted(vault, change):
    backup = back_up()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    sync_destinations()
    backup.put_back()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    sync_destinations()
    assert clusters_without_key_copy() == ("a",)

    key_files(vault)[0].unlink()
    actions.check_destination(ACTOR, "vault")
    sync_destinations()

    assert saved(vault)["authorities"][0]["peer_certificate"] == cas("a")[0][1]
    assert warning_codes() == []


@pytest.mark.parametrize("revokes_again", [False, True])
def test_an_older_database_gets_the_later_revocations(vault, revokes_again):
    first = issue_certificate(ACTOR, "a", name="x").serial
    sync_destinations()
    backup = back_up()
    second = issue_certificate(ACTOR, "a", name="y").serial
    for serial in (first, second):
        revoke_certificate(ACTOR, "a", serial)
    sync_destinations()
    backup.put_back()

    if revokes_again:
        revoke_certificate(ACTOR, "a", first)
    actions.check_destination(ACTOR, "vault")
    sync_destinations()

    issued = saved(vault)["authorities"][0]["issued"]
    in_file = {record["serial"] for record in issued if record["revoked_at"]}
    assert revoked("a") == in_file == {first, second}
    assert TlsDelivery.objects.exclude(pending_since=None).count() == 3


def test_undoing_tls_deletes_its_keys(add, cluster, change, finish, delete):
    vault = add("vault")
    actions.approve_destination(ACTOR, "vault")
    assert change("enable_tls").state == "succeeded"
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    sync_destinations()
    between = Snapshot.objects.get()
    assert key_files(vault)

    assert change("undo_tls").state == "succeeded"
    assert preview(between) == "new"
    sync_destinations()

    assert key_files(vault) == []
    delete("a")
    assert preview(between) == "new"


def test_cas_that_a_successor_replaced_are_not_restored(
    vault, taken, change, finish, delete
):
    delete("a")
    assert finish(actions.restore_as_new(ACTOR, taken.pk, "a")).state == "succeeded"
    sync_destinations()

    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    assert preview(taken) == "new"
    sync_destinations()

    assert saved(vault)["issuer"] == 2


def test_a_supplied_ca_gets_the_revocations_in_a_key_copy(vault, create, delete):
    ca = signing_pair(Cluster.objects.get().authorities.get(), "client")
    serial = issue_certificate(ACTOR, "a", name="x").serial
    revoke_certificate(ACTOR, "a", serial)
    delete("a")
    create("c", tls=True, ca_certificate=ca.certificate, ca_key=ca.key)
    assert revoked("c") == {serial}


@pytest.mark.usefixtures("add")
def test_the_preview_says_if_a_snapshot_needs_a_password(
    cluster, world, finish, delete, client, ann
):
    def note(**settings):
        chosen = RestoreSettings(**settings)
        return preview_restore(
            row.pk, "b", hosts=(), accept=(), settings=chosen
        ).tls_note

    world.set_users("a-etcd1", {"etcdpanel": "generated"})
    login = EtcdLogin(user="etcdpanel", password="generated")
    Cluster.objects.update(sealed_login=encrypt_login(login))
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    row = Snapshot.objects.get()
    assert "password" not in note()
    client.force_login(ann)
    assert "etcd password is deleted" in client.get("/clusters/a/delete/").text

    delete("a")

    assert "restore it with TLS" in note()
    assert "restore it with TLS" in client.get(f"/snapshots/{row.pk}/restore/").text
    assert "password" not in note(tls=True)


def test_a_copy_from_before_the_newest_cas_does_not_count(vault):
    assert clusters_without_key_copy() == ()
    create_authority(Cluster.objects.get(), 2)
    assert clusters_without_key_copy() == ("a",)
