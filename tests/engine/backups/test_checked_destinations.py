"""A destination is checked, not trusted. test_damage_sequences.py mixes these cases."""

import shutil
from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.backups.destination_repair import repair_destination
from clusters.backups import destination, encryption
from clusters.backups.destination import SnapshotDestination
from clusters.backups.folder import SnapshotFolder
from clusters.core.backups.change_log import GapReason, name_log
from clusters.core.backups.choice import choose
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from clusters.core.errors import BackendError, SpecError, Unavailable
from clusters.core.text import quote
from clusters.engine.backups.destination_sync import open_destination
from clusters.models import (
    Alert,
    ChangeSegment,
    Cluster,
    Destination,
    Snapshot,
    SnapshotCopy,
    SnapshotSchedule,
)
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_damage import record_damage
from clusters.models.change_log import find_segments, load_window
from clusters.models.clusters.cluster_scope import ClusterScope
from clusters.queries.backups.destination_repair import destination_repair
from clusters.queries.backups.destinations import removal_warnings
from clusters.queries.backups.unreadable_data import unreadable_data_warnings
from clusters.queries.lookup import find_snapshot
from tests.engine.backups.stored_files import PASSPHRASE, DestinationFiles, read_all
from tests.engine.backups.test_damage_sequences import SIZE, Story
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support.alerts.alert_evaluation import Evaluations
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import flip_byte, lock_quickly
from tests.support.backups.stored_snapshots import store_snapshot

pytestmark = pytest.mark.guarantee
WITH_LOG = 1  # a seed


@pytest.fixture
def story(cluster, settings, tmp_path, monkeypatch):
    """A base snapshot and a segment, which are copied to an encrypted folder."""
    settings.PANEL_HOME = tmp_path / "home"
    for module in (destination, encryption):
        monkeypatch.setattr(module, "lock_identity", lock_quickly)
    return Story(WITH_LOG, settings, tmp_path)


def copy_of(story, index=0):
    return story.vault / f"{story.originals[index].path}.age"


def codes():
    return {one.code for one in queries.cluster_page("a").warnings}


def test_nothing_is_written_under_a_key_that_the_destination_lacks(story):
    story.unmount()
    story.add_again()
    files = open_destination(Destination.objects.get())  # as the recorder holds it
    story.remount()
    before = read_all(story.vault)

    story.snapshot()
    story.sync()
    story.repair()

    row = queries.destination_row("vault")
    assert (row.code, "add it again" in row.cure) == ("key_file_differs", True)
    with pytest.raises(BackendError, match="differs"):
        files.save_segment(story.uuid, "name", b"changes")
    assert read_all(story.vault) == before
    story.add_again()
    assert all(map(DestinationFiles(story.vault).can_restore, story.originals))


def test_a_swapped_key_file_is_replaced_only_with_the_passphrase(story):
    story.swap_key_file()
    story.sync()
    assert "--passphrase-file" in queries.destination_row("vault").cure
    assert destination_repair("vault").needs_passphrase

    repair_destination(ACTOR, "vault", passphrase=PASSPHRASE)
    story.sync()

    assert all(map(DestinationFiles(story.vault).can_restore, story.originals))


@pytest.mark.parametrize("pattern", ["*/*.db.age", "*/*.json.age", "*/*/*", KEY_FILE])
@pytest.mark.parametrize("size", [0, -1])
def test_a_truncated_file_is_copied_again_unasked(story, pattern, size):
    (file,) = story.vault.glob(pattern)
    file.write_bytes(file.read_bytes()[:size])

    story.sync()

    assert all(map(DestinationFiles(story.vault).can_restore, story.originals))
    assert queries.destination_row("vault").faulty_files == ()


def test_a_copy_without_an_original_is_one_finding_and_one_alert(story, monkeypatch):
    intact = copy_of(story).read_bytes()
    (story.home / story.originals[0].path).unlink()
    copy_of(story).write_bytes(b"")

    story.sync()
    events = Evaluations(monkeypatch).lasting(300)

    ((row,), _), destination = queries.snapshot_list(), queries.destination_row("vault")
    assert (row.availability, destination.usable, destination.copies) == (
        "lost",
        True,
        0,
    )
    assert codes() & {"faulty_copies", "destination_failing"} == {"faulty_copies"}
    assert Alert.objects.filter(key__contains="faulty_copies").count() == 1
    assert ("needs_attention", "vault") in {event[1:] for event in events}
    copy_of(story).write_bytes(intact)
    story.sync()
    assert "faulty_copies" not in codes()
    assert queries.snapshot_list()[0][0].availability == "fetchable"


@pytest.mark.parametrize("is_put_back", [False, True])
def test_known_damage_is_checked_again_when_a_destination_returns(story, is_put_back):
    intact = copy_of(story).read_bytes()
    (story.home / story.originals[0].path).unlink()
    flip_byte(copy_of(story))
    story.changed = {copy_of(story).read_bytes()}
    story.unnoticed |= story.changed
    story.sync()
    actions.fetch_snapshot(ACTOR, Snapshot.objects.get().pk)
    story.sync()
    assert queries.snapshot_list()[0][0].availability == "lost"
    if is_put_back:
        copy_of(story).write_bytes(intact)

    story.add_again()
    story.sync()

    found = queries.snapshot_list()[0][0].availability
    assert found == ("here" if is_put_back else "lost")


@pytest.mark.parametrize("is_damaged", [False, True])
def test_the_cap_reads_the_copy_of_a_base_before_it_removes_the_file(story, is_damaged):
    story.snapshot()
    story.sync()
    base = story.originals[0]
    assert load_window(story.uuid).base_keys == {base.path.removesuffix(".db")}
    if is_damaged:
        flip_byte(copy_of(story))
    story.max_bytes = SIZE + 4000

    story.retention()
    assert (story.home / base.path).exists()
    story.sync()
    story.sync()

    assert not (story.home / base.path).exists()
    assert DestinationFiles(story.vault).can_restore(base)


def test_the_cap_keeps_a_base_that_has_no_copy(story):
    story.snapshot()
    actions.remove_destination(ACTOR, "vault", confirm="vault")
    story.max_bytes = SIZE + 4000
    story.retention()
    assert (story.home / story.originals[0].path).exists()


@pytest.mark.parametrize("fault", ["damaged", "deleted"])
def test_a_new_panel_names_the_snapshot_whose_manifest_it_cannot_read(story, fault):
    story.snapshot()
    story.sync()
    newest = story.originals[-1]
    manifest = story.vault / f"{newest.manifest_path}.age"
    flip_byte(manifest) if fault == "damaged" else manifest.unlink()
    shutil.rmtree(story.vault / story.uuid / "changes")

    with story.as_new_panel():
        (warning,) = unreadable_data_warnings(story.uuid, 1)
        listed = queries.destination_row("vault").faulty_files
        assert destination_repair("vault").unreadable == listed

    assert f"Z-r{newest.revision}" in str(warning.text)
    assert listed == (f"{newest.manifest_path}.age",)


@pytest.mark.parametrize("has_spare", [False, True])
def test_a_log_without_its_base_uses_the_snapshot_after_a_restore_or_warns(
    story, has_spare
):
    story.now, story.revision = story.now + 600, 1000
    story.log = name_log(story.now, "2", GapReason.RESTORED, story.log)

    def store(**fields):
        story.now += 1
        return store_snapshot(
            story.home.parent,
            b"data",
            cluster_uuid=story.uuid,
            cluster_id="2",
            taken_at=f"{datetime.fromtimestamp(story.now, UTC):%Y-%m-%dT%H:%M:%SZ}",
            revision=1000,
            **fields,
        )

    first = store(reason="after_restore" if has_spare else "manual")
    base = store(reason="scheduled", change_log=f"{story.log}/0")
    story.segment()
    story._sync()
    flip_byte(story.vault / f"{base.key}.json.age")

    with story.as_new_panel():
        newest = choose(load_history(story.uuid))
        warnings = list(unreadable_data_warnings(story.uuid, newest.revision))
        segments = find_segments(newest.source, newest.revision)

    assert newest.source.key == first.key
    if has_spare:
        assert (newest.revision, len(segments), warnings) == (1001, 1, [])
    else:
        assert "revisions up to 1001" in str(warnings[0].text)


def test_a_new_panel_names_a_last_segment_that_it_could_not_read(story):
    flip_byte(segment := copy_of(story, 1))
    with story.as_new_panel():
        Destination.objects.get().segments.update(wanted_here=True)
        story._sync()
        (warning,) = unreadable_data_warnings(story.uuid, 1)
    assert segment.stem in str(warning.text)


def test_a_file_whose_header_cannot_be_read_stops_no_upload(story, monkeypatch):
    def refuse(*_):
        raise BackendError(quote("archived"), code="place_refused")

    SnapshotCopy.objects.forget_checks()  # as after an upgrade
    monkeypatch.setattr(SnapshotDestination, "_read_start", refuse)
    story.snapshot()
    story.sync()
    assert queries.destination_row("vault").copies == 2


def test_a_fetch_from_a_wrong_disk_blames_no_copy(story):
    (story.home / story.originals[0].path).unlink()
    story.sync()
    story.unmount()
    other = SnapshotDestination(Destination.objects.get().address, DestinationSecrets())
    other.initialize(PASSPHRASE, is_known=False)
    actions.fetch_snapshot(ACTOR, Snapshot.objects.get().pk)
    story._sync()
    assert queries.snapshot_list()[0][0].availability == "fetchable"


def test_a_segment_that_vanishes_from_its_only_place_is_named(story):
    (story.home / story.originals[1].path).unlink()
    story.sync()
    copy_of(story, 1).unlink()
    story.sync()
    assert "faulty_copies" in codes()
    assert any(unreadable_data_warnings(story.uuid, 1))


def test_a_lost_snapshot_postpones_no_schedule(story):
    schedule = SnapshotSchedule.objects.get()
    Snapshot.objects.update(taken_at=timezone.now() - timedelta(minutes=11))
    Cluster.objects.update(created_at=timezone.now() - timedelta(days=1))
    assert schedule.find_due_time() > timezone.now()
    record_damage(Snapshot.objects.get().key)
    SnapshotCopy.objects.update(is_damaged=True)
    assert SnapshotSchedule.objects.get().find_due_time() < timezone.now()


def test_a_new_destination_gets_a_newest_snapshot_that_is_only_at_another(story):
    (story.home / story.originals[0].path).unlink()
    story.sync()
    (warning,) = removal_warnings(Destination.objects.get())
    assert warning.code == "only_copies"
    (other := story.folder / "other").mkdir()
    where = DestinationAddress(address=str(other))
    request = destination_request(name="b", where=where, secrets=DestinationSecrets())
    actions.add_destination(ACTOR, request)
    sync_destinations()
    assert (other / story.originals[0].path).exists()
    assert not any(removal_warnings(Destination.objects.get(name="vault")))


def test_a_point_in_time_snapshot_is_offered_beside_unreadable_data(story):
    past = {
        "reason": "point_in_time",
        "taken_at": f"{timezone.now():%Y-%m-%dT%H:%M:%SZ}",
    }
    row = store_snapshot(story.home.parent, cluster_uuid=story.uuid, revision=2, **past)
    ChangeSegment.objects.update(is_damaged=True)
    (warning,) = unreadable_data_warnings(story.uuid, 1)
    assert str(row.pk)[:8] in str(warning.text)


def test_a_name_passes_over_a_lost_snapshot(story):
    story.snapshot()
    first, newest = Snapshot.objects.order_by("revision")
    record_damage(newest.key)
    assert find_snapshot("a") == first.pk
    record_damage(first.key)
    SnapshotCopy.objects.update(is_damaged=True)
    assert find_snapshot("a") == newest.pk


def test_a_snapshot_that_is_not_found_may_be_in_an_unreadable_file(story):
    for manifest in story.vault.glob("*/*.json.age"):
        manifest.write_bytes(b"")
    with story.as_new_panel():
        with pytest.raises(SpecError, match="etcdpanel destination repair vault"):
            find_snapshot("a")
        with pytest.raises(SpecError, match=r"no snapshot a\.$"):
            find_snapshot("a", scope=ClusterScope(frozenset({story.uuid})))


def test_a_lost_marker_does_not_hide_encrypted_copies(story):
    (story.vault / MARKER_FILE).unlink()
    destination = Destination.objects.get()
    files = SnapshotDestination(destination.address, DestinationSecrets())
    with pytest.raises(BackendError, match="are encrypted"):
        files.initialize("", is_known=False)
    assert files.initialize(PASSPHRASE, is_known=False) == destination.secrets.identity


@pytest.mark.parametrize("case", ["intact", "power loss", "little space"])
def test_a_fetch_continues_where_it_stopped(story, monkeypatch, case):
    original, half = story.originals[0], SIZE // 2
    (story.home / original.path).unlink()
    story.sync()
    read, offsets = SnapshotDestination.read_file, []

    def read_half(files, path, offset):
        offsets.append(offset)
        if len(offsets) < 3:
            yield b"".join(read(files, path, 0))[offset:half]
            raise Unavailable(quote("reset"), code="place_silent")
        yield from read(files, path, offset)

    monkeypatch.setattr(SnapshotDestination, "read_file", read_half)
    actions.fetch_snapshot(ACTOR, Snapshot.objects.get().pk)
    story._sync()
    (part,) = story.home.glob("*/*.part")
    if case == "power loss":
        flip_byte(part)
    elif case == "little space":
        monkeypatch.setattr(SnapshotFolder, "free", lambda _: SIZE + 1000)
    story._sync()

    assert (story.home / original.path).read_bytes() == original.content
    assert not list(story.home.glob("*/*.part"))
    later = {"intact": [half], "power loss": [half, 0], "little space": []}
    assert offsets == [0, half, *later[case]]
