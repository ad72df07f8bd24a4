"""Missing and damaged files at a destination are named, and a repair replaces them."""

import base64
import os
import shutil
import uuid
from dataclasses import replace

import pytest
from django.contrib.auth.models import User
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.backups.destination_repair import repair_destination
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.backups.drill import start_drill
from clusters.actions.takeover import mark_restored
from clusters.backups import destination, encryption
from clusters.backups.change_log import ChangeLogFolder, pack_records
from clusters.backups.destination import SnapshotDestination
from clusters.core.backups.change_log import GapReason, Segment, name_log
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.drill import DrillReport
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE, KeyFiles
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, PanelError, SpecError
from clusters.core.text import NOTHING
from clusters.engine import wiring
from clusters.engine.backups.copy_inspection import CopyInspector, open_read_only
from clusters.management.commands import repair_destination as command
from clusters.models import (
    AuditEntry,
    ChangeSegment,
    Cluster,
    Destination,
    DrillResult,
    Operation,
    Snapshot,
)
from clusters.models.availability import get_availability
from clusters.models.change_log import discard_damaged
from clusters.queries.backups.destination_repair import destination_repair
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.management import conftest as commands
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import flip_byte, lock_quickly

PASSPHRASE, OTHER = "correct horse", "another passphrase"
SNAPSHOT, MANIFEST, SEGMENT = "*/*.db*", "*/*.json*", "*/changes/*"
manage = commands.manage


@pytest.fixture
def passphrase():
    return PASSPHRASE


@pytest.fixture
def vault(monkeypatch, settings, tmp_path, form, passphrase):
    """Return a folder with a snapshot, three segments and, if encrypted, CA keys."""
    settings.PANEL_HOME = tmp_path / "home"
    for module in (destination, encryption):
        monkeypatch.setattr(module, "lock_identity", lock_quickly)
    form("snapshot", tls=True)
    # Tests share the snapshot. Later segments would be changes without their base.
    taken_at = Snapshot.objects.get().taken_at
    cluster, now = str(Cluster.objects.get().pk), int(taken_at.timestamp()) - 100
    log = ChangeLogFolder(wiring.get_snapshot_catalog().folder.root, cluster)
    for n in (1, 2, 3):
        segment = Segment(
            name_log(now, "1", GapReason.ENABLED), n, now, n, now, now + n
        )
        with log.staging([pack_records(())]) as staged:
            ChangeSegment.add(cluster, segment, size=log.publish(staged, segment))
    (folder := tmp_path / "vault").mkdir()
    where = DestinationAddress(address=str(folder))
    secrets = DestinationSecrets(passphrase=passphrase)
    actions.add_destination(
        ACTOR, destination_request(name="vault", where=where, secrets=secrets)
    )
    actions.approve_destination(ACTOR, "vault", approved=bool(passphrase))
    sync_destinations()
    return folder


def inspector():
    destination = Destination.objects.get()
    return CopyInspector(
        destination, open_read_only(destination), str(Cluster.objects.get().pk)
    )


def drill():
    """Inspect and read the copies, store the result, and return the faulty files."""
    check, files = inspector(), open_read_only(Destination.objects.get())
    faults = list(check.inspect().faults)
    for key in files.manifest_times():
        try:
            list(files.read_chunks(key))
        except BackendError as error:
            faults.append(check.find_snapshot_fault(key, error))
    for cluster, name in files.list_segments():
        try:
            list(files.read_segment(cluster, name))
        except BackendError as error:
            faults.append(check.find_segment_fault(Segment.parse(name), error))
    record(DrillReport(passed=not faults, files=tuple(faults)))
    return faults


def record(report):
    request = {"destination": "vault", "drill": Destination.objects.get().pk}
    operation = Operation(
        pk=uuid.uuid4(), cluster=Cluster.objects.get(), request=request
    )
    DrillResult.record(operation, report)


def repair(**options):
    """Return the destination's error code after the sync."""
    repair_destination(ACTOR, "vault", **options)
    sync_destinations()
    return Destination.objects.get().code


def refusal(**options):
    with pytest.raises(SpecError) as refused:
        repair(**options)
    assert not Destination.objects.get().files_to_repair
    return refused.value.problems[0].code


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def open_as_new_panel(passphrase):
    files = SnapshotDestination(Destination.objects.get().address, DestinationSecrets())
    files.initialize(passphrase, is_known=False)
    return files


def is_readable_with(passphrase):
    return open_as_new_panel(passphrase).manifest(Snapshot.objects.get().key)


def drop_original():
    catalog = wiring.get_snapshot_catalog()
    catalog.folder.remove(Snapshot.objects.get().key)
    catalog.index()


def store_as_earlier_release(content):
    destination = Destination.objects.get()
    locked = base64.b64encode(content).decode()
    destination.is_key_file_tested = False
    destination.seal_secrets(
        replace(destination.secrets, locked_identity=locked)
    ).save()


@pytest.mark.parametrize("fault", ["missing", "damaged"])
def test_each_kind_of_file_is_named_and_copied_again(vault, fault):
    for pattern in (SNAPSHOT, MANIFEST, SEGMENT, KEY_FILE, MARKER_FILE, "*/tls-keys*"):
        file = max(vault.glob(pattern))
        file.unlink() if fault == "missing" else flip_byte(file)
        before = contents(vault)
        (found,) = drill()
        assert (vault / found.name, found.fault, found.is_here) == (file, fault, True)
        error = inspector().build_error([found])
        assert found.name in str(error.text)
        assert "(etcdpanel destination repair vault)" in str(error.advice)
        assert contents(vault) == before
        assert (repair(), drill()) == ("", [])
    assert is_readable_with(PASSPHRASE)


@pytest.mark.parametrize("passphrase", [""])
def test_an_altered_manifest_is_found_without_encryption_but_a_pin_is_no_fault(vault):
    actions.pin_snapshot(ACTOR, Snapshot.objects.get().pk, pinned=True)
    wiring.get_snapshot_catalog().maintain()
    assert not drill()
    (file,) = vault.glob(MANIFEST)
    file.write_text(file.read_text().replace('"raft_term": ', '"raft_term": 1'))
    assert [vault / one.name for one in drill()] == [file]
    assert refusal(passphrase=OTHER) == "not_encrypted"
    assert (repair(), drill()) == ("", [])
    assert is_readable_with("").pinned


def test_files_that_retention_deletes_during_the_listing_are_no_fault(
    vault, monkeypatch
):
    check, listing = inspector(), destination.list_folder_files
    key, segment = Snapshot.objects.get().key, ChangeSegment.objects.first().segment

    def delete_and_list(root):
        for model in (Snapshot, ChangeSegment):
            model.objects.update(deleted_at=timezone.now())
        for file in (*vault.glob("*/*Z-r*"), *vault.glob(SEGMENT)):
            file.unlink()
        return listing(root)

    monkeypatch.setattr(destination, "list_folder_files", delete_and_list)
    assert not check.inspect().faults
    with pytest.raises(BackendError) as gone:
        open_read_only(Destination.objects.get()).read_chunks(key)
    assert check.find_snapshot_fault(key, gone.value) is None
    assert check.find_segment_fault(segment, gone.value) is None


def test_a_gap_that_a_listing_forgot_is_named_but_a_pending_upload_is_not(vault):
    first, _, last = sorted(vault.glob(SEGMENT))
    for file in (first, last):
        file.unlink()
        ChangeSegment.objects.get(name=file.stem).places.clear()
    assert [vault / one.name for one in drill()] == [first]
    assert (repair(), drill()) == ("", [])


def test_without_the_original_the_next_step_is_a_new_snapshot(vault, finish):
    drop_original()
    max(vault.glob(MANIFEST)).unlink()
    assert drill()
    assert (repair(), drill()) == ("", [])
    max(vault.glob(SNAPSHOT)).unlink()
    error = inspector().build_error(drill())
    assert error.code == "drill_files_lost"
    assert "etcdpanel snapshot save a" in str(error.advice)
    finish(actions.take_snapshot(ACTOR, "a"))
    sync_destinations()
    assert not drill()


@pytest.mark.parametrize("pattern", [SNAPSHOT, SEGMENT])
def test_a_damaged_original_is_reported_and_not_copied(vault, pattern):
    for root in (vault, wiring.get_snapshot_catalog().folder.root):
        flip_byte(max(root.glob(pattern)))
    before = contents(vault)
    assert drill()
    assert repair() == ""
    assert destination_repair("vault").lost
    assert contents(vault) == before
    assert not Destination.objects.get().files_to_repair
    assert "etcdpanel snapshot save a" in str(inspector_advice())


def test_a_file_that_cannot_be_replaced_blocks_no_other_and_no_later_sync(vault):
    first, second, _ = sorted(vault.glob(SEGMENT))
    for file in (first, second, vault / KEY_FILE):
        flip_byte(file)
    assert len(drill()) == 3
    first.unlink()
    first.mkdir()
    assert repair()
    destination = Destination.objects.get()
    assert (first.name in str(destination.reason), destination.files_to_repair) == (
        True,
        None,
    )
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    assert not Destination.objects.get().code
    warnings = {one.code: one.what for one in queries.cluster_page("a").warnings}
    assert f"{first.name} could not be copied again" in warnings["faulty_copies"]
    first.rmdir()
    assert [vault / one.name for one in drill()] == [first]
    assert (repair(), drill()) == ("", [])


def test_a_drill_that_fails_early_does_not_hide_the_files_to_repair(vault):
    flip_byte(max(vault.glob(SNAPSHOT)))
    assert drill()
    record(DrillReport(passed=False, code="disk_full"))
    assert (repair(), drill()) == ("", [])
    record(DrillReport(passed=False, code="disk_full"))
    assert not repair_destination(ACTOR, "vault")


def test_a_sync_keeps_the_only_copy_whose_manifest_is_lost(vault):
    drop_original()
    max(vault.glob(MANIFEST)).unlink()
    os.utime(data := max(vault.glob(SNAPSHOT)), (0, 0))
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    assert (data.exists(), Destination.objects.get().copies.count()) == (True, 1)
    assert is_readable_with(PASSPHRASE)


def test_an_original_that_was_lost_after_the_drill_is_reported(vault):
    flip_byte(max(vault.glob(SNAPSHOT)))
    assert drill()
    drop_original()
    assert repair() == ""
    assert destination_repair("vault").lost


def test_a_foreign_copy_that_is_deleted_during_the_download_is_no_fault(vault):
    key, segment = Snapshot.objects.get().key, ChangeSegment.objects.first().segment
    gone = BackendError(NOTHING, code="copy_missing")
    for is_foreign in (False, True):
        for rows in (Destination.objects.get().copies, ChangeSegment.objects):
            rows.update(is_foreign=is_foreign)
        assert (inspector().find_snapshot_fault(key, gone) is None) == is_foreign
        assert (inspector().find_segment_fault(segment, gone) is None) == is_foreign


def test_a_damaged_segment_is_no_fault_once_its_merged_file_is_there(vault):
    first, middle, last = sorted(row.segment for row in ChangeSegment.objects.all())
    damaged = BackendError(NOTHING, code="copy_damaged")
    ChangeSegment.objects.update(deleted_at=timezone.now())
    assert inspector().find_segment_fault(middle, damaged)
    merged = replace(first, last=last.last, until=last.until)
    max(vault.glob(SEGMENT)).with_stem(merged.name).touch()
    assert inspector().find_segment_fault(middle, damaged) is None


@pytest.mark.parametrize(("damaged", "is_unmounted"), [(1, 0), (2, 0), (1, 1)])
def test_a_segment_is_given_up_only_if_every_copy_is_damaged(
    vault, damaged, is_unmounted
):
    (other := vault.with_name("other")).mkdir()
    where, secrets = DestinationAddress(address=str(other)), DestinationSecrets()
    actions.add_destination(
        ACTOR, destination_request(name="other", where=where, secrets=secrets)
    )
    last = ChangeSegment.objects.latest("until")
    cluster, segment = last.cluster_uuid, replace(last.segment, first=4)  # empty
    log = ChangeLogFolder(wiring.get_snapshot_catalog().folder.root, cluster)
    size, _ = log.receive(segment, [pack_records(())])
    ChangeSegment.add(cluster, segment, size=size)
    sync_destinations()
    spare = shutil.copytree(other, other.with_name("spare"))
    for folder in (vault, other)[:damaged]:
        next(folder.glob(f"*/changes/{segment.name}*")).write_bytes(b"damaged")
    log.remove(segment.name)
    ChangeSegment.of(cluster, [segment]).update(is_here=False, wanted_here=True)
    if is_unmounted:
        disk = other.rename(other.with_name("disk"))
        other.mkdir()
        sync_destinations()
        assert not ChangeSegment.objects.lost().exists()
        disk.replace(other)
        Destination.objects.update(failures=0, next_try_at=None)

    sync_destinations()

    row = ChangeSegment.of(cluster, [segment]).get()
    assert get_availability(row) == ("here" if damaged == 1 else "lost")
    assert not ChangeSegment.objects.to_download().exists()
    if not is_unmounted:
        assert not Destination.objects.exclude(code="").exists()
    if damaged == 2:
        address = DestinationAddress(address=str(spare))
        actions.add_destination(
            ACTOR, destination_request(name="spare", where=address, secrets=secrets)
        )
        sync_destinations()
        assert ChangeSegment.intact(cluster).filter(pk=row.pk).exists()


def test_a_damaged_local_segment_is_replaced_once_a_copy_is_found(vault):
    last = ChangeSegment.objects.latest("until")
    cluster, segment = last.cluster_uuid, replace(last.segment, first=4)  # empty
    log = ChangeLogFolder(wiring.get_snapshot_catalog().folder.root, cluster)
    ChangeSegment.add(
        cluster, segment, size=log.receive(segment, [pack_records(())])[0]
    )
    sync_destinations()
    row = ChangeSegment.of(cluster, [segment]).get()
    row.places.clear()  # as if the destination had been removed
    (log.path / segment.name).write_bytes(b"damaged")
    discard_damaged(cluster, segment)
    Destination.objects.update(listed_at=None)

    sync_destinations()

    assert ChangeSegment.intact(cluster).filter(pk=row.pk, is_here=True).exists()
    assert log.read_bytes(segment) == pack_records(())


def test_a_destination_before_its_first_sync_has_no_faults(vault):
    where, secrets = (
        Destination.objects.get().address,
        DestinationSecrets(passphrase=OTHER),
    )
    Destination.objects.all().delete()
    shutil.rmtree(vault)
    vault.mkdir()
    actions.add_destination(
        ACTOR, destination_request(name="vault", where=where, secrets=secrets)
    )
    assert (drill(), contents(vault)) == ([], {})


def test_a_wrong_passphrase_never_replaces_a_tested_key_file(vault):
    assert refusal(passphrase=OTHER, new_key_file=True) == "passphrase_wrong"
    assert is_readable_with(PASSPHRASE)


def test_only_an_admin_changes_the_key_file_with_the_machines_identity(vault):
    actions.approve_destination(ACTOR, "vault", approved=False)
    destination = Destination.objects.get()
    secrets = destination.secrets
    destination.where |= {"machine_identity": True}  # a folder looks for no credentials
    destination.seal_secrets(secrets).save()
    operator = replace(ACTOR, user=User.objects.create_user("olga"))
    with pytest.raises(PanelError, match=r"(?i)admin"):
        repair_destination(operator, "vault", passphrase=PASSPHRASE)


def test_nothing_is_written_to_a_disk_that_was_unmounted_after_the_drill(vault):
    (vault / MARKER_FILE).unlink()
    assert drill()
    shutil.rmtree(vault)
    vault.mkdir()
    assert (repair(), contents(vault)) == ("place_empty", {})
    assert "drill" not in str(Destination.objects.get().cure)
    with pytest.raises(BackendError, match="empty"):
        drill()


@pytest.mark.parametrize("name", [MARKER_FILE, KEY_FILE])
def test_a_panel_that_awaits_takeover_repairs_nothing(vault, name):
    (vault / name).unlink()
    assert drill()
    repair_destination(ACTOR, "vault")
    mark_restored()
    sync_destinations()
    assert not (vault / name).exists()


@pytest.mark.parametrize("entered", [PASSPHRASE, OTHER])
def test_the_passphrase_decides_between_two_key_files(vault, entered):
    replaced = lock_quickly(Destination.objects.get().secrets.identity, OTHER)
    (vault / KEY_FILE).write_bytes(replaced)
    assert "--passphrase-file" in str(inspector_advice())
    assert refusal() == "passphrase_missing"
    assert refusal(passphrase="neither of them") == "passphrase_wrong"
    assert (repair(passphrase=entered), drill()) == ("", [])
    assert is_readable_with(entered)
    assert replaced in contents(vault).values()
    assert not Destination.objects.get().secrets.passphrase
    assert entered not in str(list(AuditEntry.objects.values()))


def inspector_advice():
    faults = drill()
    return inspector().build_error(faults).advice


def test_the_key_file_of_another_panels_copies_is_never_replaced(vault):
    (vault / KEY_FILE).unlink()
    assert drill()
    (vault / MARKER_FILE).unlink()
    other = open_as_new_panel(PASSPHRASE)
    assert repair() == "key_file_differs"
    own = Manifest.from_json(Snapshot.objects.get().manifest)
    other.save(theirs := replace(own, cluster_uuid=str(uuid.uuid4())), [b"data"])
    assert drill()
    assert repair(passphrase=PASSPHRASE) == "key_file_in_use"
    assert open_as_new_panel(PASSPHRASE).manifest(theirs.key) == theirs


@pytest.mark.parametrize("has_copy", [True, False])
def test_an_untested_key_file_is_noted_until_the_passphrase_tests_it(vault, has_copy):
    assert not inspector().inspect().not_compared
    store_as_earlier_release((vault / KEY_FILE).read_bytes() if has_copy else b"")
    before = contents(vault)
    assert not drill()
    assert "--passphrase-file" in str(*inspector().inspect().not_compared)
    assert (repair(passphrase=PASSPHRASE), contents(vault)) == ("", before)
    assert not inspector().inspect().not_compared


@pytest.mark.parametrize("damage", ["deleted", "truncated", "flipped"])
def test_a_key_file_that_was_faulty_before_it_was_stored_is_written_anew(vault, damage):
    flip_byte(file := vault / KEY_FILE)
    if damage == "deleted":
        file.unlink()
    elif damage == "truncated":
        file.write_bytes(file.read_bytes()[:99])
    store_as_earlier_release(b"")
    actions.check_destination(ACTOR, "vault")
    sync_destinations()
    if damage != "flipped":  # which only the passphrase reveals
        assert "--new-key-file" in str(inspector_advice())
    assert refusal(passphrase=PASSPHRASE) == "passphrase_wrong"
    assert refusal(new_key_file=True) == "passphrase_short"
    assert (repair(passphrase=PASSPHRASE, new_key_file=True), drill()) == ("", [])
    assert is_readable_with(PASSPHRASE)


def test_no_flipped_bit_makes_the_key_file_look_like_another_one():
    stored = encryption.lock_identity(encryption.new_identity(), PASSPHRASE)
    assert KeyFiles(stored, stored, is_tested=False).has_copy
    for n, byte in enumerate(stored):
        found = stored[:n] + bytes([byte ^ 1]) + stored[n + 1 :]
        keys = KeyFiles(stored, found, is_tested=True)
        assert (keys.is_faulty, keys.needs_passphrase) == (True, False)


def test_only_an_admin_chooses_a_new_passphrase(vault):
    actions.approve_destination(ACTOR, "vault", approved=False)
    operator = replace(ACTOR, user=User.objects.create_user("olga"))
    assert repair_destination(operator, "vault", passphrase=PASSPHRASE) == (KEY_FILE,)
    with pytest.raises(PanelError, match=r"(?i)admin"):
        repair_destination(operator, "vault", passphrase=OTHER, new_key_file=True)


def test_what_a_new_panel_lacks_follows_the_files_there(vault):
    def lacks(**changes):
        sync_destinations()
        manifest = replace(
            Manifest.from_json(Snapshot.objects.get().manifest), **changes
        )
        return " ".join(map(str, inspector().list_missing_prerequisites(manifest)))

    assert "approve vault --archives" in lacks()
    assert "role root" in lacks(authentication=True, create={})
    approve_archives(ACTOR, "vault")
    assert not lacks()
    actions.approve_destination(ACTOR, "vault", approved=False)
    assert "CA keys only in the panel's archive" in lacks()
    approve_archives(ACTOR, "vault", approved=False)
    assert "has no CA keys" in lacks()
    assert not drill()


def test_a_damaged_archive_is_named_and_a_newer_one_is_written(vault, finish):
    def find_files():
        finish(start_drill(ACTOR, "a"))
        return [vault / one.name for one in DrillResult.objects.first().report.files]

    approve_archives(ACTOR, "vault")
    sync_destinations()
    flip_byte(file := max(vault.glob("*/*.archive")))
    assert find_files() == [file]
    assert (repair(), find_files(), inspector().inspect().not_compared) == ("", [], ())
    Destination.objects.update(
        last_archive={"name": Destination.objects.get().last_archive["name"]}
    )
    assert "archive was not tested" in str(*inspector().inspect().not_compared)


def test_the_command_and_the_page_copy_the_files(
    vault, manage, admin_client, monkeypatch
):
    monkeypatch.setattr(
        command, "wait_until", lambda done, _: sync_destinations() or done()
    )
    assert "No file here is known" in manage("repair_destination", "vault").out
    (vault / KEY_FILE).unlink()
    assert drill()
    done = manage("repair_destination", "vault")
    assert (done.code, KEY_FILE in done.out, drill()) == (0, True, [])

    (vault / KEY_FILE).unlink()
    assert drill()
    page = "/destinations/vault/repair/"
    assert KEY_FILE in admin_client.get(page).text
    for body in ({"passphrase": OTHER}, {"passphrase": OTHER, "new_key_file": "on"}):
        refused = admin_client.post(page, body)
        assert (refused.status_code, OTHER in refused.text) == (422, False)
    assert admin_client.post(page).status_code == 302
    sync_destinations()
    assert not drill()


@pytest.fixture
def run_repair(manage, monkeypatch):
    monkeypatch.setattr(
        command, "wait_until", lambda done, _: sync_destinations() or done()
    )
    return lambda: manage("repair_destination", "vault")


def damage_original():
    Snapshot.objects.update(proven_at=timezone.now())
    flip_byte(max(wiring.get_snapshot_catalog().folder.root.glob(SNAPSHOT)))


def test_a_snapshot_is_listed_as_damaged_until_its_copy_replaces_it(
    vault, finish, manage
):
    damage_original()
    row = Snapshot.objects.get()
    Destination.objects.update(code="place_unreachable")  # or the restore would wait
    done = finish(
        actions.restore_in_place(ACTOR, row.pk, confirm="a", accept=["empties_cluster"])
    )
    listed = manage("list_snapshots").out
    assert "verification failed" in listed
    assert Snapshot.objects.get(pk=row.pk).proven_at is None
    assert "vault has a copy" in done.advice
    assert row.key in done.advice
    assert not drill()

    sync_destinations()
    assert "verification failed" not in manage("list_snapshots").out


def test_a_snapshot_that_is_damaged_twice_does_not_fail_the_destination(
    vault, run_repair, admin_client
):
    damage_original()
    flip_byte(max(vault.glob(SNAPSHOT)))
    assert drill()
    done = run_repair()
    assert (done.code, Destination.objects.get().code) == (1, "")
    for shown in (done.out, admin_client.get("/destinations/vault/repair/").text):
        assert "etcdpanel snapshot save a" in shown
    assert "Copied" not in done.out
    assert "passphrase" not in done.out
    assert Snapshot.objects.get().proven_at is None
    assert inspector().build_error(drill()).code == "drill_files_lost"


def test_an_empty_destination_is_unusable_from_the_drill_until_it_is_back(
    vault, finish, run_repair, admin_client
):
    disk = vault.rename(vault.with_name("unmounted"))
    vault.mkdir()
    assert finish(start_drill(ACTOR, "a")).code == "place_empty"
    assert Destination.objects.get().code == "place_empty"
    done = run_repair()
    assert (done.code, done.out) == (1, "")
    for shown in (done.err, admin_client.get("/destinations/vault/repair/").text):
        assert "Mount its disk" in shown
    disk.rename(vault)
    assert (run_repair().code, Destination.objects.get().code) == (0, "")


def test_the_command_tells_copied_files_from_expired_ones(vault, run_repair):
    expired, kept, _ = sorted(vault.glob(SEGMENT))
    for file in (expired, kept):
        flip_byte(file)
    assert drill()
    ChangeSegment.objects.filter(name=expired.stem).update(deleted_at=timezone.now())
    copied, _, skipped = run_repair().out.partition("Not copied")
    assert (kept.name in copied, expired.name in copied) == (True, False)
    assert expired.name in skipped
