"""The panel writes a lost marker or key file again, and never drops the only key."""

import shutil
import threading
from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.actions.backups import destination_removal, listing
from clusters.actions.backups.destination_repair import repair_destination
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.takeover import mark_restored
from clusters.backups import encryption
from clusters.backups.destination import SnapshotDestination, encode_marker
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.backups.destinations import DestinationSecrets
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, SpecError, Unavailable
from clusters.core.text import quote
from clusters.engine.backups.destination_sync import open_destination
from clusters.models import AuditEntry, Place, Snapshot
from clusters.queries.advisory import collect_advisory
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
from tests.key_files import flip_byte, lock_quickly

pytestmark = pytest.mark.guarantee
manage, passphrase, vault = faulty.manage, faulty.passphrase, faulty.vault
both_kinds = pytest.mark.parametrize("passphrase", [PASSPHRASE, ""])
REMOVAL = "/destinations/vault/remove/"


def sync():
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    return queries.destination_row("vault")


def remove(*accept):
    actions.remove_destination(ACTOR, "vault", confirm="vault", accept=accept)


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
    Place.objects.update(sealed_secrets=Place.objects.get().sealed_secrets[:-8])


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
    files = open_destination(Place.objects.get())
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
    other = SnapshotDestination(Place.objects.get().address, DestinationSecrets())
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
    Place.objects.update(listed_at=None)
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
    with pytest.raises(SpecError, match="key"):
        remove()
    sync()
    assert (vault / KEY_FILE).exists() == (archived == ".db.age")


@pytest.mark.parametrize(
    ("fault", "is_synced"),
    [(name, False) for name in KEY_FAULTS | LASTING_FAULTS]
    + [(name, True) for name in LASTING_FAULTS],
)
def test_the_only_key_is_deleted_only_with_consent(vault, fault, is_synced):
    drop_original()
    (KEY_FAULTS | LASTING_FAULTS)[fault](vault)
    if is_synced:
        assert not sync().usable
    with pytest.raises(SpecError) as refused:
        remove("only_copies")
    assert [(p.code, p.can_accept) for p in refused.value.problems] == [
        ("only_key", True)
    ]
    assert Place.objects.exists()

    with collect_advisory() as warnings:
        remove("only_key")

    assert not Place.objects.exists()
    assert "they are lost" in str(warnings[0].text)
    entry = AuditEntry.objects.get(action="destination.remove", outcome="succeeded")
    assert entry.new == {"accepted": "only_key"}


@pytest.mark.parametrize("fault", MARKER_FAULTS)
def test_a_removal_needs_no_consent_while_the_key_file_is_there(vault, fault):
    MARKER_FAULTS[fault](vault)
    Place.objects.update(code="place_silent")  # the last sync
    remove()
    assert not Place.objects.exists()


def test_a_removal_needs_no_consent_without_copies(vault):
    actions.approve_destination(ACTOR, "vault", approved=False)
    sync()
    for copies in (Place.objects.get().copies, Place.objects.get().segment_copies):
        copies.all().delete()
    shutil.rmtree(vault)
    remove()
    assert not Place.objects.exists()


@pytest.mark.parametrize("how", ["refuses", "hangs"])
def test_a_destination_that_cannot_be_read_needs_consent(vault, monkeypatch, how):
    is_over = threading.Event()

    def read(_):
        if how == "hangs":
            is_over.wait()
        raise Unavailable(quote("no answer"), code="place_silent")

    monkeypatch.setattr(RepairableDestination, "read_key_file", read)
    monkeypatch.setattr(destination_removal, "_READ_SECONDS", 0.2)
    with pytest.raises(SpecError, match="cannot confirm"):
        remove()
    is_over.set()


@pytest.mark.django_db(transaction=True)
def test_a_removal_has_a_worker_write_the_key_file_back(vault, monkeypatch):
    monkeypatch.setattr(listing, "has_external_broker", lambda: True)
    monkeypatch.setattr(
        listing, "enqueue_destination_sync", lambda _: sync_destinations()
    )
    key_file = (vault / KEY_FILE).read_bytes()
    expire(vault)
    remove()
    assert (Place.objects.exists(), (vault / KEY_FILE).read_bytes()) == (
        False,
        key_file,
    )


@pytest.mark.parametrize("fault", [expire, swap_key_file])
def test_the_advice_of_a_refusal_keeps_the_key(vault, fault):
    key_file = (vault / KEY_FILE).read_bytes()
    fault(vault)
    with pytest.raises(SpecError, match="etcdpanel destination repair vault"):
        remove()
    sync_destinations()
    needed = {"passphrase": PASSPHRASE} if fault is swap_key_file else {}
    repair_destination(ACTOR, "vault", **needed)
    sync_destinations()
    remove()
    assert (vault / KEY_FILE).read_bytes() == key_file


def test_an_untested_key_file_is_an_advisory_warning(vault):
    Place.objects.update(is_key_file_tested=False)
    page = replace(ACTOR, asks_acceptance=True)
    with pytest.raises(SpecError, match="was not tested"):
        actions.remove_destination(page, "vault", confirm="vault")
    with collect_advisory() as warnings:
        remove()
    assert [one.code for one in warnings] == ["only_key"]


def test_the_page_asks_for_consent_after_its_own_check(vault, admin_client):
    drop_original()
    expire(vault)
    assert "only_key" not in admin_client.get(REMOVAL).text
    page = admin_client.post(REMOVAL, {"confirm": "vault"})
    assert 'value="only_key"' in page.text
    assert "add the destination again" not in page.text
    assert Place.objects.exists()
    admin_client.post(REMOVAL, {"confirm": "vault", "accept": "only_key"})
    assert not Place.objects.exists()


def test_rest_asks_for_consent(vault, admin_client):
    expire(vault)
    path = "/api/v1/destinations/vault/?confirm=vault"
    refused = admin_client.delete(path)
    assert (refused.status_code, "only_key" in refused.text) == (400, True)
    assert admin_client.delete(f"{path}&accept=only_key").status_code == 204


def test_the_command_asks_for_consent(vault, manage):
    expire(vault)
    command = ("remove_destination", "vault", "--confirm", "vault")
    refused = manage(*command)
    assert (refused.code, "--accept only_key" in refused.err) == (2, True)
    assert manage(*command, "--accept", "only_key").code == 0
    assert not Place.objects.exists()


def test_what_a_new_panel_cannot_open_is_not_shown_as_copied(vault, admin_client):
    def read_tab():
        sync()
        Place.objects.update(on_panel_disk=False)
        return admin_client.get("/clusters/a/backups/").text

    assert "copied to vault" in read_tab()
    swap_key_file(vault)
    tab = read_tab()
    assert "a new panel cannot open vault" in tab
    assert "copied to vault" not in tab
    assert "also at vault" not in tab
