"""The panel writes a lost marker or key file again, and never drops the only key."""

import base64
import re
import shutil
import threading
import uuid
from dataclasses import replace
from functools import partial
from urllib.parse import urlencode

import pytest
from django.contrib.auth.models import User

from clusters import actions, queries
from clusters.actions.backups import destination_removal
from clusters.actions.backups.destination_repair import repair_destination
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.backups.drill import start_drill
from clusters.actions.takeover import mark_restored
from clusters.backups import encryption
from clusters.backups.destination import SnapshotDestination, encode_marker
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, PanelError, SpecError, Unavailable
from clusters.core.text import quote
from clusters.engine.backups.destination_sync import open_destination
from clusters.management.commands import add_destination
from clusters.models import (
    AuditEntry,
    ChangeSegment,
    Cluster,
    Destination,
    DrillResult,
    KeptKey,
    Snapshot,
)
from clusters.models.secrets.reencryption import reencrypt_all
from clusters.queries.advisory import collect_advisory
from clusters.queries.backups.destination_repair import destination_repair
from tests.engine.backups import test_faulty_copies as faulty
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.backups.test_faulty_copies import (
    PASSPHRASE,
    SEGMENT,
    contents,
    drop_original,
    is_readable_with,
)
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import flip_byte, lock_quickly

pytestmark = pytest.mark.guarantee
manage, passphrase, vault = faulty.manage, faulty.passphrase, faulty.vault
both_kinds = pytest.mark.parametrize("passphrase", [PASSPHRASE, ""])
REMOVAL = "/destinations/vault/remove/"


def sync():
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    return queries.destination_row("vault")


def remove(*accept):
    """Accept the loss of copies, and return all warnings by their codes."""
    request = partial(actions.remove_destination, ACTOR, "vault", confirm="vault")
    with collect_advisory() as warnings:
        try:
            request(accept=accept)
        except SpecError as error:
            warnings.extend(error.problems)
            request(accept=(*accept, "only_copies"))
    return {one.code: str(one.text) for one in warnings}


def add_again(folder, passphrase=PASSPHRASE):
    where = DestinationAddress(address=str(folder))
    secrets = DestinationSecrets(passphrase=passphrase)
    request = destination_request(name="vault", where=where, secrets=secrets)
    actions.add_destination(ACTOR, request)
    return sync()


def assert_recovered():
    """The snapshot is fetched, and a new panel could read it too."""
    assert (sync().usable, KeptKey.objects.count()) == (True, 0)
    actions.fetch_snapshot(ACTOR, Snapshot.objects.get().pk)
    sync_destinations()
    assert queries.snapshot_list()[0][0].is_here
    assert is_readable_with(PASSPHRASE)


def expire(vault):
    for name in (MARKER_FILE, KEY_FILE):
        (vault / name).unlink(missing_ok=True)


def refuse(*_):
    raise BackendError(quote("denied"), code="place_refused")


def unmount(vault):
    vault.rename(vault.with_name("disk"))
    vault.mkdir()


def swap_key_file(vault):
    (vault / KEY_FILE).write_bytes(lock_quickly(encryption.new_identity(), PASSPHRASE))


def lose_secret_key(_):
    Destination.objects.update(
        sealed_secrets=Destination.objects.get().sealed_secrets[:-8]
    )


MARKER_FAULTS = {
    "marker lost": lambda vault: (vault / MARKER_FILE).unlink(),
    "marker damaged": lambda vault: (vault / MARKER_FILE).write_text("{"),
    "marker foreign": lambda vault: (vault / MARKER_FILE).write_bytes(
        encode_marker(is_encrypted=False)
    ),
}
KEY_FAULTS = {
    "both lost": expire,
    "key file lost": lambda vault: (vault / KEY_FILE).unlink(),
    "key file damaged": lambda vault: flip_byte(vault / KEY_FILE),
}
LASTING_FAULTS = {
    "key file foreign": swap_key_file,
    "unmounted": unmount,
    "folder gone": lambda vault: vault.rename(vault.with_name("disk")),
    "secret key lost": lose_secret_key,
}


def test_the_sync_writes_both_files_again_each_time(vault):
    drop_original()
    before = contents(vault)
    for fault in (MARKER_FAULTS | KEY_FAULTS).values():
        fault(vault)
        assert sync().usable
        assert before.items() <= contents(vault).items()
    assert is_readable_with(PASSPHRASE)


@pytest.mark.parametrize(
    "left", ["*/*.db*", "*/*.json*", SEGMENT, "*/tls*", "panel-*/*"]
)
def test_any_one_own_file_identifies_the_destination(vault, left):
    approve_archives(ACTOR, "vault")
    sync()
    before = contents(vault)
    for file in before.keys() - {max(vault.glob(left))}:
        file.unlink()

    row = sync()

    assert (row.usable, row.waiting, row.key_copies, row.archives) == (True, 0, 1, 1)
    assert {f for f in before if f.suffix != ".archive"} <= contents(vault).keys()
    assert is_readable_with(PASSPHRASE)


@pytest.mark.parametrize("passphrase", [""])
def test_an_unencrypted_destination_gets_its_marker_again(vault):
    expire(vault)
    assert sync().usable
    unmount(vault)
    remove()


@both_kinds
def test_a_mount_point_is_never_written_to(vault):
    files = open_destination(Destination.objects.get())
    unmount(vault)
    with pytest.raises(BackendError, match="is empty"):  # in the middle of a sync
        files.save(Manifest.from_json(Snapshot.objects.get().manifest), [b"data"])
    assert "is empty" in sync().reason
    (vault / "notes.txt").write_text("not mounted")
    assert "none of the copies" in sync().reason
    assert list(contents(vault)) == [vault / "notes.txt"]


@both_kinds
@pytest.mark.parametrize("lost", [[MARKER_FILE], [MARKER_FILE, KEY_FILE]])
def test_the_same_snapshot_under_another_key_is_not_the_panels(vault, lost):
    unmount(vault)
    other = SnapshotDestination(Destination.objects.get().address, DestinationSecrets())
    other.initialize("another passphrase", is_known=False)
    other.save(Manifest.from_json(Snapshot.objects.get().manifest), [b"data"])
    for name in lost:
        (vault / name).unlink()
    before = contents(vault)

    row = sync()

    assert (row.usable, contents(vault)) == (False, before)
    assert "empty" not in row.reason
    assert "remove" not in row.cure


@pytest.mark.parametrize("fault", ["both lost", "key file lost"])
def test_a_panel_that_awaits_takeover_reports_the_loss(vault, fault):
    KEY_FAULTS[fault](vault)
    before = contents(vault)
    mark_restored()
    Destination.objects.update(listed_at=None)
    sync_destinations()
    row = queries.destination_row("vault")
    assert (row.usable, contents(vault)) == (False, before)
    assert "as soon as it may make changes" in row.cure


@pytest.mark.parametrize("fault", ["both lost", "key file lost"])
def test_a_refused_write_does_not_hide_the_loss(vault, monkeypatch, fault):
    KEY_FAULTS[fault](vault)
    with monkeypatch.context() as patch:
        for method in ("replace_marker", "replace_key_file"):
            patch.setattr(RepairableDestination, method, refuse)
        row = sync()
    assert (KEY_FILE in row.reason, "denied" in row.cure) == (True, True)
    assert queries.snapshot_list()[0][0].unopenable_places == ("vault",)
    assert sync().usable


@pytest.mark.parametrize("archived", [".db.age", ".age"])
def test_archived_copies_never_count_as_keyless(vault, monkeypatch, archived):
    read = RepairableDestination._read_start
    monkeypatch.setattr(
        RepairableDestination,
        "_read_start",
        lambda files, path: refuse() if path.endswith(archived) else read(files, path),
    )
    expire(vault)
    remove()
    add_again(vault)
    assert (vault / KEY_FILE).exists() == (archived == ".db.age")
    assert KeptKey.objects.exists() == (archived == ".age")


@pytest.mark.parametrize("fault", KEY_FAULTS | LASTING_FAULTS)
def test_the_only_key_is_deleted_with_consent(vault, fault):
    drop_original()
    (KEY_FAULTS | LASTING_FAULTS)[fault](vault)

    warnings = remove("only_key")

    assert (Destination.objects.count(), KeptKey.objects.count()) == (0, 0)
    assert list(warnings) == ["only_copies"]
    assert "they are lost" in warnings["only_copies"]
    entry = AuditEntry.objects.get(action="destination.remove", outcome="succeeded")
    assert entry.new == {"accepted": "only_key"}


@pytest.mark.parametrize("is_moved", [False, True])
@pytest.mark.parametrize("fault", [*KEY_FAULTS.values(), swap_key_file])
def test_a_kept_key_is_written_back(vault, fault, is_moved):
    drop_original()
    key_file = (vault / KEY_FILE).read_bytes()
    fault(vault)
    assert "keeps the key" in remove("only_copies")["only_key"]
    folder = vault.rename(vault.with_name("moved")) if is_moved else vault

    assert add_again(folder).usable

    assert (folder / KEY_FILE).read_bytes() == key_file
    assert_recovered()


@pytest.mark.parametrize(
    ("entered", "code"),
    [("not the same", "passphrase_wrong"), ("", "passphrase_missing")],
)
def test_a_wrong_passphrase_changes_nothing(vault, entered, code):
    drop_original()
    expire(vault)
    remove()
    before = contents(vault)
    row = add_again(vault, entered)
    assert (row.code, "damaged" in row.cure) == (code, False)
    assert (remove(), contents(vault)) == ({}, before)
    add_again(vault)
    assert_recovered()


def test_the_key_outlasts_refused_writes_and_another_removal(vault, monkeypatch):
    drop_original()
    expire(vault)
    with monkeypatch.context() as patch:
        patch.setattr(RepairableDestination, "replace_key_file", refuse)
        remove()
        assert not add_again(vault).usable
        assert "only_key" in remove()
    assert KeptKey.objects.count() == 1
    add_again(vault)
    assert_recovered()


def test_a_mount_point_does_not_use_up_the_kept_key(vault):
    drop_original()
    expire(vault)
    unmount(vault)
    remove()
    assert add_again(vault).usable
    shutil.rmtree(vault)
    vault.with_name("disk").rename(vault)
    assert "remove this destination and add it again" in sync().cure
    remove()
    assert add_again(vault).usable
    KeptKey.objects.get().delete()  # the key that the mount point got
    assert_recovered()


@pytest.mark.parametrize("is_known_at_removal", [True, False])
def test_a_kept_key_outlasts_a_new_secret_key(vault, settings, is_known_at_removal):
    drop_original()
    expire(vault)
    old = settings.SECRET_KEY
    settings.SECRET_KEY = old if is_known_at_removal else "new"
    assert "only_key" in remove()
    reencrypt_all("new", [old])
    settings.SECRET_KEY, settings.PANEL_PREVIOUS_KEYS = "new", []
    add_again(vault)
    assert_recovered()


@pytest.mark.parametrize("fault", MARKER_FAULTS)
def test_no_key_is_kept_while_the_key_file_is_there(vault, fault):
    MARKER_FAULTS[fault](vault)
    Destination.objects.update(code="place_silent")  # the last sync
    assert (remove(), KeptKey.objects.count()) == ({}, 0)


@pytest.mark.parametrize("how", ["refuses", "hangs"])
def test_the_key_of_a_destination_that_cannot_be_read_is_kept(vault, monkeypatch, how):
    is_over = threading.Event()

    def read(_):
        if how == "hangs":
            is_over.wait()
        raise Unavailable(quote("no answer"), code="place_silent")

    monkeypatch.setattr(RepairableDestination, "read_key_file", read)
    monkeypatch.setattr(destination_removal, "_READ_SECONDS", 0.2)
    assert (list(remove()), KeptKey.objects.count()) == (["only_key"], 1)
    is_over.set()


@pytest.mark.parametrize("has_stored_file", [True, False])
def test_the_key_of_an_earlier_release_is_kept(vault, has_stored_file):
    drop_original()
    destination = Destination.objects.get()
    destination.is_key_file_tested = False
    if not has_stored_file:
        destination.seal_secrets(replace(destination.secrets, locked_identity=""))
        expire(vault)
    destination.save()
    assert "only_key" in remove()
    if not add_again(vault).usable:
        repair_destination(ACTOR, "vault", passphrase=PASSPHRASE, new_key_file=True)
    assert_recovered()
    assert Destination.objects.get().is_key_file_tested


@pytest.mark.parametrize("damaged", ["both", "the kept one", "the destination's"])
def test_an_admin_recovers_a_kept_key_without_an_intact_file(
    vault, manage, monkeypatch, damaged
):
    drop_original()
    flip_byte(vault / KEY_FILE)
    stored = b"" if damaged == "the destination's" else (vault / KEY_FILE).read_bytes()
    faulty.store_as_earlier_release(stored)
    if damaged == "the kept one":
        expire(vault)
    remove()
    before = contents(vault)
    (file := vault.with_name("passphrase")).write_text(PASSPHRASE)
    monkeypatch.setattr(add_destination, "wait_for_sync", lambda _: sync())

    added = manage("add_destination", "vault", str(vault), f"--passphrase-file={file}")

    assert (added.code, "--new-key-file" in added.err) == (1, True)
    operator = replace(ACTOR, user=User.objects.create_user("olga"))
    with pytest.raises(PanelError, match="dmin"):
        repair_destination(operator, "vault", passphrase=PASSPHRASE, new_key_file=True)
    assert faulty.refusal() == "passphrase_missing"
    assert (sync().usable, contents(vault)) == (False, before)
    assert faulty.refusal(passphrase="short", new_key_file=True) == "passphrase_short"
    repair_destination(ACTOR, "vault", passphrase=PASSPHRASE, new_key_file=True)
    assert_recovered()
    assert not Destination.objects.get().secrets.passphrase


def test_an_intact_key_file_is_used_although_the_kept_one_is_damaged(vault):
    drop_original()
    intact = (vault / KEY_FILE).read_bytes()
    flip_byte(vault / KEY_FILE)
    faulty.store_as_earlier_release((vault / KEY_FILE).read_bytes())
    remove()
    (vault / KEY_FILE).write_bytes(intact)
    add_again(vault)
    assert_recovered()


def test_a_kept_key_is_deleted_with_consent(vault, admin_client):
    vault.rename(vault.with_name("disk"))
    remove()
    assert not add_again(vault).usable
    assert "key of an earlier destination" in admin_client.get(REMOVAL).text
    operator = replace(ACTOR, user=User.objects.create_user("olga"))
    with pytest.raises(PanelError, match="dmin"):  # it was approved for CA keys
        actions.remove_destination(
            operator, "vault", confirm="vault", accept=["only_key"]
        )
    remove("only_key")
    assert not KeptKey.objects.exists()
    assert AuditEntry.objects.filter(new__accepted="only_key").count() == 1


@pytest.mark.parametrize("entered", [PASSPHRASE, ""])
def test_copies_without_any_key_are_reported(vault, manage, admin_client, entered):
    drop_original()
    expire(vault)
    remove("only_key")
    Snapshot.objects.all().delete()
    row = add_again(vault, entered)
    assert (row.usable, row.has_other_key) == (True, True)
    assert "cannot be read without the key" in manage("list_destinations").out
    assert "cannot be read without the key" in admin_client.get("/destinations/").text
    for file in vault.glob("*/*.db.age"):
        file.unlink()
    assert not sync().has_other_key


@pytest.mark.parametrize(
    ("entered", "has_new_copy"), [(PASSPHRASE, False), (PASSPHRASE, True), ("", False)]
)
def test_a_new_panel_advises_putting_the_key_file_back(
    vault, manage, admin_client, monkeypatch, entered, has_new_copy
):
    monkeypatch.setattr(faulty.command, "_wait", lambda _: sync())
    approve_archives(ACTOR, "vault")
    sync()
    drop_original()
    expire(vault)
    remove("only_key")
    Snapshot.objects.all().delete()
    ChangeSegment.objects.all().delete()
    shutil.rmtree(next(vault.parent.glob("home/*/*/changes")))

    assert add_again(vault, entered).faulty_files == ()

    for told in (
        manage("list_destinations").out,
        manage("repair_destination", "vault").out,
        admin_client.get("/destinations/vault/repair/").text,
    ):
        assert f"{KEY_FILE} was missing" in told
        assert not re.search("damaged|delete its files", told, re.IGNORECASE)
    assert "All files stay" in admin_client.get(REMOVAL).text
    if has_new_copy:
        open_destination(Destination.objects.get()).save_keys(str(uuid.uuid4()), {})
    line = max(vault.glob("panel-*/*")).read_bytes().partition(b"\n")[0]
    (vault / KEY_FILE).write_bytes(base64.b64decode(line.split()[2], validate=True))
    if entered:
        assert "add it again" in sync().cure
    remove()
    if not entered:
        (vault / MARKER_FILE).unlink()
    assert not add_again(vault).has_other_key
    KeptKey.objects.all().delete()  # the new panel's key
    assert_recovered()


@pytest.mark.parametrize("is_listed", [False, True])
def test_a_drill_does_not_call_a_copy_with_another_key_damaged(
    vault, finish, manage, monkeypatch, is_listed
):
    monkeypatch.setattr(faulty.command, "_wait", lambda _: sync())
    drop_original()
    known = Snapshot.objects.get()
    expire(vault)
    remove("only_key")
    Snapshot.objects.all().delete()
    add_again(vault)
    if is_listed:  # as if another destination had it too
        known.save()
    manifest = (file := max(vault.glob(faulty.MANIFEST))).read_bytes()

    assert finish(start_drill(ACTOR, "a")).state == "failed"

    (row,) = DrillResult.objects.all()
    assert "is encrypted with another key" in str(row.report.why)
    assert [file.fault for file in row.report.files] == ["other_key"]
    assert not destination_repair("vault").lost
    told = manage("repair_destination", "vault").out
    assert "cannot be read without the key" in told
    assert "damaged" not in told
    assert file.read_bytes() == manifest


def test_a_key_file_that_was_written_again_is_reported(vault, manage, admin_client):
    flip_byte(vault / KEY_FILE)
    assert sync().key_file_lost_at is None
    expire(vault)
    sync()

    assert sync().usable

    assert "Check for an expiry rule" in manage("list_destinations").out
    assert "Check for an expiry rule" in admin_client.get("/destinations/").text
    assert AuditEntry.objects.get(action="destination.repair").via == "panel"
    assert "destination.repair" in manage("list_audit").out


def test_a_new_panel_says_how_to_restore_what_it_found(vault, manage, monkeypatch):
    remove()
    Cluster.objects.update(taken_over_by="another panel")
    (file := vault.with_name("passphrase")).write_text(PASSPHRASE)
    monkeypatch.setattr(add_destination, "wait_for_sync", lambda _: sync())
    added = manage("add_destination", "vault", str(vault), f"--passphrase-file={file}")
    assert "cluster restore" in added.out
    assert "drill" not in added.out


def test_copies_beside_another_key_file_are_read_in_another_folder(vault):
    drop_original()
    expire(vault)
    remove()
    moved = shutil.copytree(vault, vault.with_name("moved"))
    where = DestinationAddress(address=str(vault))
    other = SnapshotDestination(where, DestinationSecrets())
    other.initialize(PASSPHRASE, is_known=False)
    other.save_keys(str(uuid.uuid4()), {})
    key_file = (vault / KEY_FILE).read_bytes()
    assert add_again(vault).has_other_key
    assert (vault / KEY_FILE).read_bytes() == key_file
    remove()
    add_again(moved)
    assert_recovered()


@pytest.mark.parametrize("consents", [False, True])
@pytest.mark.parametrize("interface", ["page", "REST", "command"])
def test_each_interface_removes_and_reports(
    vault, admin_client, manage, interface, consents
):
    expire(vault)
    values = {"confirm": "vault"} | ({"accept": "only_key"} if consents else {})
    if interface == "page":
        assert 'value="only_key">' in admin_client.get(REMOVAL).text
        told = admin_client.post(REMOVAL, values, follow=True).text
    elif interface == "REST":
        answer = admin_client.delete(f"/api/v1/destinations/vault/?{urlencode(values)}")
        assert answer.status_code == 204
        told = str(answer.headers)
    else:
        flags = (f"--{name}={value}" for name, value in values.items())
        done = manage("remove_destination", "vault", *flags)
        assert done.code == 0
        told = done.err
    assert not Destination.objects.exists()
    assert KeptKey.objects.exists() != consents
    assert ("only_key" in told or "keeps the key" in told) != consents


def test_what_a_new_panel_cannot_open_is_not_shown_as_copied(vault, admin_client):
    def read_tab():
        sync()
        Destination.objects.update(on_panel_disk=False)
        return admin_client.get("/clusters/a/backups/").text

    assert "copied to vault" in read_tab()
    swap_key_file(vault)
    tab = read_tab()
    assert "a new panel cannot open vault" in tab
    assert "copied to vault" not in tab
    assert "also at vault" not in tab
