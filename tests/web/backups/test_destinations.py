"""Backup destination pages: list, add, replace keys and remove."""

from contextlib import suppress

import pytest
from django.core.management import call_command

from clusters.core.text import say
from clusters.models import Destination, SnapshotCopy
from tests.support import builders
from tests.support.backups.new_destinations import pass_destination_tests
from tests.support.backups.stored_snapshots import store_snapshot

NAS = {"kind": "folder", "name": "nas", "address": "/mnt/nas"}
FOLDER = {**NAS, "encrypt": "no"}
BUCKET = {
    "kind": "bucket",
    "name": "offsite",
    "address": "s3://backups",
    "encrypt": "no",
}
KEY = {"access_key": "id", "secret_key": "canary-7c1e"}


@pytest.fixture(autouse=True)
def _every_destination_works(monkeypatch):
    pass_destination_tests(monkeypatch)


def test_empty_list_warns_that_snapshots_are_only_local(visitor, db):
    assert "only on the panel's disk" in visitor.get("/destinations/").text


def test_folder_needs_only_a_path(visitor, db):
    # Values typed for the previously selected kind are ignored.
    page = visitor.post("/destinations/new/", **FOLDER, region="x", **KEY)
    assert page.redirect_url == "/destinations/"
    destination = Destination.objects.get()
    assert (destination.address.region, destination.secrets.access_key) == ("", "")
    assert "not checked yet" in visitor.get("/destinations/").text


def test_errors_are_shown_at_fields_and_secrets_are_hidden(visitor, db):
    page = visitor.post("/destinations/new/", **BUCKET, secret_key="canary-7c1e")
    assert page.status == 422
    assert "needs an access key ID" in page.root.id("notes-access_key").text
    assert "canary" not in page.html
    assert not Destination.objects.exists()


def test_destination_failure_is_also_shown_on_the_snapshot_list(
    visitor, db, settings, tmp_path
):
    settings.PANEL_HOME = tmp_path
    visitor.post("/destinations/new/", **BUCKET, **KEY)
    store_snapshot(tmp_path)
    why = say("Access was refused ({why}).", why="AccessDenied").as_json()
    Destination.objects.update(
        code="place_refused", reason=why, looked_at="2026-12-18T14Z"
    )
    for address in ("/destinations/", "/snapshots/"):
        assert "Access was refused (AccessDenied)." in visitor.get(address).text
    page = visitor.post(
        "/destinations/offsite/key/", access_key="id2", secret_key="new"
    )
    assert page.redirect_url == "/destinations/"
    assert Destination.objects.get().secrets.secret_key == "new"


def test_snapshots_on_the_same_machine_as_members_raise_a_warning(
    visitor, docker, settings, tmp_path
):
    settings.PANEL_HOME = tmp_path
    cluster = builders.cluster_row("a")
    store_snapshot(tmp_path, cluster_uuid=str(cluster.pk))
    warning = "The snapshots are on the same machine as the members."
    assert warning in visitor.get("/clusters/a/backups/").text
    type(docker).objects.update(address="tcp://10.0.0.5:2375")
    assert warning not in visitor.get("/clusters/a/backups/").text
    type(docker).objects.update(address="")
    visitor.post("/destinations/new/", **FOLDER)
    assert warning not in visitor.get("/clusters/a/backups/").text
    Destination.objects.update(on_panel_disk=True)
    assert warning in visitor.get("/clusters/a/backups/").text
    assert (
        "This destination is on the panel's disk" in visitor.get("/destinations/").text
    )


def test_removal_requires_the_name_as_confirmation(visitor, db):
    visitor.post("/destinations/new/", **FOLDER)
    page = visitor.post("/destinations/nas/remove/", confirm="no")
    assert (page.status, Destination.objects.count()) == (422, 1)
    visitor.post("/destinations/nas/remove/", confirm="nas")
    assert not Destination.objects.exists()


def test_a_damaged_copy_is_listed_only_as_damaged(visitor, db, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    visitor.post("/destinations/new/", **FOLDER)
    row = store_snapshot(tmp_path)
    SnapshotCopy.objects.create(
        place=Destination.objects.get(), snapshot=row, is_damaged=True
    )

    text = visitor.get("/snapshots/").text

    assert "damaged at nas" in text
    assert "also at" not in text


def test_remote_snapshot_is_fetched_before_a_download(visitor, db, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    visitor.post("/destinations/new/", **FOLDER)
    row = store_snapshot(tmp_path)
    SnapshotCopy.objects.create(place=Destination.objects.get(), snapshot=row)
    assert "also at nas" in visitor.get("/snapshots/").text
    type(row).objects.update(is_here=False)
    text = visitor.get("/snapshots/").text
    assert "only at nas" in text
    assert "Download" not in text
    visitor.post(f"/snapshots/{row.pk}/fetch/")
    assert "fetching" in visitor.get("/snapshots/").text


@pytest.mark.guarantee
def test_a_form_error_never_turns_encryption_off(visitor, db):
    chosen = 'id="encrypt-yes" checked'
    assert chosen in visitor.get("/destinations/new/").html
    form = {**FOLDER, "encrypt": "yes"}
    twice = dict.fromkeys(("passphrase", "passphrase_again"), "canary horse")
    for sent, field in (
        ({**twice, "name": "Off Site"}, "name"),
        ({}, "passphrase"),  # what the browser sends after that error
        ({**twice, "passphrase_again": "canary house"}, "passphrase_again"),
    ):
        page = visitor.post("/destinations/new/", **(form | sent))
        assert page.root.id(f"notes-{field}").text
        assert (page.status, Destination.objects.count()) == (422, 0)
        assert chosen in page.html
        assert "canary" not in page.html
    visitor.post("/destinations/new/", **form, **twice)
    assert Destination.objects.get().secrets.passphrase == "canary horse"
    assert "not encrypted" not in visitor.get("/destinations/").text


def test_unencrypted_destination_is_labeled(visitor, db):
    visitor.post("/destinations/new/", **FOLDER, passphrase="typed before")
    assert Destination.objects.get().secrets.passphrase == ""
    assert "not encrypted" in visitor.get("/destinations/").text


def test_a_bucket_is_added_by_its_url(visitor, db):
    form = {**BUCKET, **KEY, "address": "http://127.0.0.1:1/backups/etcd"}
    visitor.post("/destinations/new/", **form)
    where = Destination.objects.get().address
    assert (where.address, where.server) == ("s3://backups/etcd", "http://127.0.0.1:1")


@pytest.mark.parametrize("interface", ["page", "rest", "command"])
def test_deleting_another_panels_copy_needs_acceptance(
    visitor, admin_client, settings, tmp_path, interface
):
    settings.PANEL_HOME = tmp_path
    visitor.post("/destinations/new/", **FOLDER)
    row = store_snapshot(tmp_path)
    SnapshotCopy.objects.create(
        place=Destination.objects.get(), snapshot=row, is_foreign=True
    )
    assert "Another panel copied" in visitor.get(f"/snapshots/{row.pk}/delete/").text
    for code in ("", "foreign_copy"):
        if interface == "page":
            visitor.post(f"/snapshots/{row.pk}/delete/", accept=code)
        elif interface == "rest":
            admin_client.delete(f"/api/v1/snapshots/{row.pk}/?accept={code}")
        else:
            with suppress(SystemExit):
                call_command("delete_snapshot", str(row.pk), f"--accept={code}")
        row.refresh_from_db()
        assert bool(row.deleted_at) == bool(code)


def test_an_admin_approves_an_encrypted_destination_for_keys(visitor, ann):
    ann.is_superuser = True
    ann.save()
    visitor.post("/destinations/new/", **NAS, passphrase="correct horse")
    path = "/destinations/nas/key-approval/"
    assert path in visitor.get("/destinations/").html
    assert "The passphrase was entered by ann." in visitor.get(path).text
    assert visitor.post(path, approved="yes").redirect_url == "/destinations/"
    assert "approved for CA keys" in visitor.get("/destinations/").text
    visitor.post(path, approved="no")
    Destination.objects.update(is_encrypted=False)
    assert "cannot store CA keys" in visitor.post(path, approved="yes").text
    assert not Destination.objects.get().approved_for_keys


def test_an_admin_approves_a_destination_for_panel_archives(visitor, ann):
    ann.is_superuser = True
    ann.save()
    visitor.post("/destinations/new/", **NAS, passphrase="correct horse")
    Destination.objects.update(created_by=None)  # as after the user is deleted
    path = "/destinations/nas/archive-approval/"
    assert path in visitor.get("/destinations/").html
    assert "The passphrase was entered by ann." in visitor.get(path).text
    assert visitor.post(path, approved="yes").redirect_url == "/destinations/"
    assert "approved for panel archives" in visitor.get("/destinations/").text
    assert not Destination.objects.get().approved_for_keys
    visitor.post(path, approved="no")
    Destination.objects.update(is_encrypted=False)
    assert "cannot store panel archives" in visitor.post(path, approved="yes").text
    assert not Destination.objects.get().approved_for_archives
