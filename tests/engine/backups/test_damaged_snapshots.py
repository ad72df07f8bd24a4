"""Damage that a reader finds in a snapshot's file or copy is recorded and explained."""

import hashlib
import json
import shutil
from datetime import timedelta
from itertools import count
from unittest.mock import MagicMock

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.api.streaming import DOWNLOADS
from clusters.core.backups.choice import choose
from clusters.core.backups.key_comparison import COMPARE_KEYS, ComparisonQuery
from clusters.core.errors import PanelError, SpecError
from clusters.core.keyspace.wire import to_wire
from clusters.drivers.memory import MemoryDriver
from clusters.engine import wiring
from clusters.engine.analysis.history import read_history
from clusters.engine.backups import key_comparison
from clusters.engine.backups.key_comparison import find_snapshot_file
from clusters.engine.steps import restore
from clusters.management.commands import save_snapshot
from clusters.models import Cluster, Destination, Snapshot
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_damage import confirm_damage
from clusters.queries.backups.destination_repair import destination_repair
from clusters.queries.backups.restore_validation import in_place_problems
from clusters.queries.backups.snapshots import get_snapshot
from tests.engine.backups import test_destination_sync as syncing
from tests.engine.backups.test_destination_sync import row, sync_destinations
from tests.engine.conftest import ACTOR
from tests.management import conftest as commands
from tests.support.backups.key_files import flip_byte
from tests.support.backups.panel_archives import PASSPHRASE, passphrase_file  # noqa: F401 (a fixture)

home, add, take, manage = syncing.home, syncing.add, syncing.take, commands.manage


def data_file(folder):
    (found,) = folder.glob("*/*.db*")
    return found


def truncate(file):
    file.write_bytes(file.read_bytes()[:-1])


def lose_original(home):
    sync_destinations()
    data_file(home).unlink()
    sync_destinations()


def fetch():
    actions.fetch_snapshot(ACTOR, row().id)
    sync_destinations()


def compare(snapshot, monkeypatch):
    """The file is checked before the cluster is read, so a mock can stand for it."""
    for name in ("prepare_session", "RevisionKeys"):
        monkeypatch.setattr(key_comparison, name, MagicMock())
    params = {
        "cluster": snapshot.cluster_uuid,
        "snapshot": snapshot.key,
        "query": to_wire(ComparisonQuery()),
        "start": to_wire(b""),
    }
    key_comparison.prepare_comparison(COMPARE_KEYS, params)()


def refusal(call, *arguments):
    with pytest.raises(PanelError) as raised:
        call(*arguments)
    return f"{raised.value.code} {raised.value.text} {raised.value.advice}"


@pytest.fixture(params=["command", "link", "analysis", "comparison"])
def read(request, manage, admin_client, tmp_path, monkeypatch):
    """Return a function that reads a snapshot, and returns what the user is told."""
    return {
        "command": lambda _: manage("save_snapshot", "a", str(tmp_path / "a.db")).err,
        "link": lambda one: (
            admin_client.get(
                f"/api/v1/snapshots/{one.pk}/file/", HTTP_ACCEPT="text/html,*/*;q=0.8"
            ).text
        ),
        "analysis": lambda one: refusal(read_history, one, None, lambda _: None),
        "comparison": lambda one: refusal(compare, one, monkeypatch),
    }[request.param]


@pytest.mark.parametrize("spoil", [flip_byte, truncate])
def test_a_reader_records_a_damaged_file_and_its_copy_replaces_it(
    take, add, home, read, spoil
):
    add()
    taken = take()
    sync_destinations()
    Snapshot.objects.update(proven_at=timezone.now())
    intact, catalog = (
        (file := data_file(home)).read_bytes(),
        wiring.get_snapshot_catalog(),
    )
    spoil(file)

    told = read(taken)

    assert f"nas has a copy. Try again when the panel has replaced {file} " in told
    catalog.maintain()
    assert (row().proof_failed, row().proven_at, row().is_coming) == (True, None, True)
    if spoil is flip_byte:
        assert catalog.folder.manifest(taken.key).damaged
    sync_destinations()
    assert (file.read_bytes(), row().proof_failed) == (intact, False)
    assert not catalog.folder.manifest(taken.key).damaged


@pytest.mark.parametrize("is_copy_damaged", [False, True])
@pytest.mark.parametrize("spoil", [flip_byte, truncate])
def test_a_restore_waits_for_the_copy_of_a_damaged_file(
    take, add, finish, monkeypatch, spoil, is_copy_damaged
):
    folder, taken = add(), take()
    sync_destinations()
    spoil(file := wiring.get_snapshot_catalog().folder.data(taken.key))
    damaged = file.read_bytes()
    if is_copy_damaged:
        flip_byte(data_file(folder))
    monkeypatch.setattr(restore, "start_downloads", sync_destinations)

    done = finish(
        actions.restore_in_place(
            ACTOR, taken.pk, confirm="a", accept=["empties_cluster"]
        )
    )

    assert (done.state == "succeeded") != is_copy_damaged
    if is_copy_damaged:
        assert file.read_bytes() == damaged  # most of it may still be readable
        problems = in_place_problems(Cluster.objects.get(), get_snapshot(taken.pk))
        assert [(p.code, p.can_accept) for p in problems] == [
            ("snapshot_damaged", False)
        ]
        flip_byte(data_file(folder))  # back to what it was
        fetch()
        assert not row().proof_failed


@pytest.mark.parametrize("verb", ["restore_volume", "try_snapshot"])
def test_a_damaged_file_is_not_sent_again_while_its_copy_is_awaited(
    take, add, home, finish, monkeypatch, verb
):
    add()
    taken, sent, waits = take(), [], count()
    sync_destinations()
    intact, send = data_file(home).read_bytes(), getattr(MemoryDriver, verb)
    flip_byte(data_file(home))

    def note_damage(driver, request, *arguments):
        if request.snapshot.read_bytes() != intact:
            sent.append(request.volume)
        return send(driver, request, *arguments)

    monkeypatch.setattr(MemoryDriver, verb, note_damage)
    monkeypatch.setattr(
        restore, "start_downloads", lambda: next(waits) == 9 and sync_destinations()
    )
    started = (
        actions.verify_snapshot(ACTOR, taken.pk)
        if verb == "try_snapshot"
        else actions.restore_in_place(
            ACTOR, taken.pk, confirm="a", accept=["empties_cluster"]
        )
    )

    assert finish(started).state == "succeeded"
    assert len(sent) == len(set(sent)) > 0


@pytest.mark.parametrize("spoil", [flip_byte, truncate])
def test_a_verification_says_that_the_snapshot_is_damaged(take, home, finish, spoil):
    older, taken = take(), take()
    spoil(wiring.get_snapshot_catalog().folder.data(taken.key))

    done = finish(actions.verify_snapshot(ACTOR, taken.pk))

    assert (done.state, done.code) == ("failed", "snapshot_damaged")
    assert choose(load_history(taken.cluster_uuid)).source.key == older.key


@pytest.mark.parametrize("is_copied_first", [False, True])
def test_a_damaged_manifest_is_written_again(take, add, home, finish, is_copied_first):
    taken = take()
    (manifest := data_file(home).with_suffix(".json")).write_text('{"cluster": ')
    if is_copied_first:
        add()
        sync_destinations()
        assert row().places == ("nas",)

    done = finish(
        actions.restore_in_place(
            ACTOR, taken.pk, confirm="a", accept=["empties_cluster"]
        )
    )

    assert done.state == "succeeded"
    assert json.loads(manifest.read_text())["sha256"] == taken.manifest["sha256"]


def test_a_file_that_is_replaced_while_it_is_checked_is_not_marked(
    take, home, monkeypatch
):
    taken, digest = take(), hashlib.file_digest
    intact = shutil.copy(file := data_file(home), home / "intact")
    flip_byte(file)
    monkeypatch.setattr(
        hashlib, "file_digest", lambda *given: intact.replace(file) and digest(*given)
    )

    assert confirm_damage(wiring.get_snapshot_catalog().folder.root, taken.key) is None
    assert not row().proof_failed


def test_a_lost_copy_counts_until_its_snapshot_is_deleted(take, add, home):
    folder, taken = add(), take()
    lose_original(home)
    flip_byte(data_file(folder))
    fetch()
    Snapshot.objects.update(taken_at=taken.taken_at - timedelta(minutes=1))
    assert destination_repair("nas").lost

    take()
    sync_destinations()
    assert destination_repair("nas").lost
    actions.delete_snapshot(ACTOR, taken.pk)

    assert not destination_repair("nas").lost


@pytest.mark.parametrize(
    ("accept", "answer"),
    [("text/html,*/*;q=0.8", "text/html"), ("*/*", "application/problem+json")],
)
def test_a_refused_download_is_a_page_only_in_a_browser(
    take, home, admin_client, accept, answer, monkeypatch
):
    monkeypatch.setattr(DOWNLOADS, "per_user", 1)
    url = f"/api/v1/snapshots/{take().pk}/file/"
    flip_byte(data_file(home))

    for _ in range(2):  # a refusal frees its slot
        response = admin_client.get(url, HTTP_ACCEPT=accept)

    assert response.status_code == 409
    assert response["Content-Type"].startswith(answer)
    assert "Use another snapshot." in response.text


def test_a_snapshot_is_lost_once_every_file_is_damaged(take, add, home):
    folder, taken = add(), take()
    sync_destinations()
    flip_byte(data_file(home))
    assert confirm_damage(home, taken.key)
    assert not load_history(taken.cluster_uuid).lost
    lose_original(home)
    flip_byte(data_file(folder))
    assert not load_history(taken.cluster_uuid).lost

    fetch()

    assert load_history(taken.cluster_uuid).lost == {taken.key}


@pytest.mark.parametrize("passphrase", ["", PASSPHRASE])
def test_a_damaged_file_is_not_copied(take, add, home, passphrase):
    taken = take()
    flip_byte(data_file(home))
    folder = add(passphrase=passphrase)

    sync_destinations()

    assert load_history(taken.cluster_uuid).lost == {taken.key}
    assert not list(folder.glob("*/*.db*"))
    shown = queries.destination_row("nas")
    assert (shown.usable, shown.copies, shown.waiting) == (True, 0, 0)


@pytest.mark.parametrize("passphrase", ["", PASSPHRASE])
def test_a_damaged_copy_ends_the_fetch_and_leaves_the_destination_usable(
    take, add, home, manage, admin_client, passphrase
):
    folder = add(passphrase=passphrase)
    take()
    lose_original(home)
    intact = (file := data_file(folder)).read_bytes()
    flip_byte(file)

    fetch()

    assert (Destination.objects.get().code, row().is_coming) == ("", False)
    for shown in (manage("list_snapshots").out, admin_client.get("/snapshots/").text):
        assert "damaged at nas" in shown
    assert destination_repair("nas").lost == (str(file.relative_to(folder)),)
    file.write_bytes(intact)
    fetch()
    assert (row().is_here, row().damaged_places) == (True, ())


def test_nothing_waits_for_a_damaged_copy(take, add, home, manage, monkeypatch):
    folder = add()
    taken = take()
    lose_original(home)
    flip_byte(data_file(folder))
    monkeypatch.setattr(
        save_snapshot,
        "wait_until",
        lambda done, _: sync_destinations() or done() or pytest.fail("still waiting"),
    )

    saved = manage("save_snapshot", "a", str(home.parent / "a.db"))
    with pytest.raises(SpecError, match="No intact file"):
        actions.restore_as_new(ACTOR, taken.pk, "b")

    compared = refusal(find_snapshot_file, taken.key, None)
    for told in (saved.err, compared):
        assert "copy at nas is damaged" in told


def test_a_damaged_copy_is_repaired_from_another_destination(take, add, home):
    folder, _other = add("a-nas"), add("b-nas")
    take()
    lose_original(home)
    intact = (file := data_file(folder)).read_bytes()
    flip_byte(file)

    fetch()

    assert not Destination.objects.exclude(code="").exists()
    assert row().is_here
    assert (file.read_bytes(), row().damaged_places) == (intact, ())
    assert queries.destination_row("a-nas").usable
