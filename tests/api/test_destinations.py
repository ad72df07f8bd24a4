"""Backup destinations in the API: add, replace keys and remove."""

import pytest

from clusters.models import Destination, SnapshotCopy
from tests.support.backups.stored_snapshots import store_snapshot

DESTINATIONS_PATH = "/places/"
BUCKET = {
    "name": "offsite",
    "address": "s3://backups/etcd",
    "endpoint": "https://s3.example.com",
    "access_key": "id",
    "secret_key": "canary-7c1e",
    "passphrase": "canary-7c1e",
}
KEY = {"access_key": "id2", "secret_key": "new"}


@pytest.fixture
def offsite(api):
    assert api.post(DESTINATIONS_PATH, BUCKET).status_code == 201


def test_secrets_are_write_only(api, offsite):
    found = api.get(f"{DESTINATIONS_PATH}offsite/")
    assert found.json()["address"] == "s3://backups/etcd"
    assert found.json()["usable"] is None
    for response in (found, api.get(DESTINATIONS_PATH)):
        assert "canary" not in response.content.decode()
    (destination,) = Destination.objects.values()
    assert "canary" not in str(destination)
    assert Destination.objects.get().secrets.secret_key == "canary-7c1e"


def test_invalid_input_is_a_field_error(api, offsite):
    response = api.post(DESTINATIONS_PATH, BUCKET)
    assert (response.status_code, set(response.json()["errors"])) == (400, {"name"})
    response = api.post(DESTINATIONS_PATH, {"name": "b", "address": "s3://backups"})
    assert set(response.json()["errors"]) == {"access_key", "secret_key", "passphrase"}
    assert Destination.objects.count() == 1


def test_access_key_can_be_replaced(api, offsite):
    Destination.objects.update(code="place_refused", failures=5)
    response = api.send("PATCH", f"{DESTINATIONS_PATH}offsite/", KEY)
    assert response.status_code == 200
    destination = Destination.objects.get()
    assert (destination.secrets.access_key, destination.secrets.secret_key) == (
        "id2",
        "new",
    )
    assert destination.secrets.passphrase == "canary-7c1e"
    assert destination.failures == 0  # retried immediately


def test_delete_requires_the_name_as_confirmation(api, offsite):
    assert api.send("DELETE", f"{DESTINATIONS_PATH}offsite/").status_code == 400
    assert (
        api.send("DELETE", f"{DESTINATIONS_PATH}offsite/?confirm=offsite").status_code
        == 204
    )
    assert api.get(f"{DESTINATIONS_PATH}offsite/").status_code == 404


def test_remote_only_snapshot_can_be_fetched(api, offsite, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    row = store_snapshot(tmp_path)
    assert api.post(f"/snapshots/{row.pk}/fetch/").json()["is_here"]
    type(row).objects.update(is_here=False)
    assert api.post(f"/snapshots/{row.pk}/fetch/").status_code == 404
    SnapshotCopy.objects.create(place=Destination.objects.get(), snapshot=row)
    assert api.get(f"/snapshots/{row.pk}/file/").json()["code"] == "snapshot_away"
    found = api.post(f"/snapshots/{row.pk}/fetch/").json()
    assert (found["is_here"], found["is_coming"], found["places"]) == (
        *(False, True),
        ["offsite"],
    )


def test_only_an_admin_decides_about_a_destination_for_keys(api, offsite, user):
    path = "/destinations/offsite/"
    assert (
        api.send("PUT", f"{path}key-approval/", {"approved": True}).status_code == 403
    )
    user.is_superuser = True
    user.save()
    assert api.send("PUT", f"{path}key-approval/", {}).status_code == 400
    approved = api.send("PUT", f"{path}key-approval/", {"approved": True})
    assert approved.json()["approved_for_keys"] is True

    user.is_superuser = False
    user.save()
    assert api.send("PATCH", path, KEY).status_code == 403
    assert api.send("DELETE", f"{path}?confirm=offsite").status_code == 403
    assert Destination.objects.get().secrets.access_key == "id"


def test_only_an_admin_decides_about_a_destination_for_archives(api, offsite, user):
    path, body = "/destinations/offsite/", {"approved": True}
    assert api.send("PUT", f"{path}archive-approval/", body).status_code == 403
    user.is_superuser = True
    user.save()
    approved = api.send("PUT", f"{path}archive-approval/", body).json()
    assert (approved["approved_for_archives"], approved["archives"]) == (True, 0)

    user.is_superuser = False
    user.save()
    assert api.send("PATCH", path, KEY).status_code == 403
    assert api.send("DELETE", f"{path}?confirm=offsite").status_code == 403
