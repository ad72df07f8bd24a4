"""Commands for backup destinations."""

import pytest
from django.utils import timezone

from clusters.management import destinations
from clusters.models import Destination, Installation


@pytest.fixture(autouse=True)
def _no_wait_for_sync(monkeypatch):
    monkeypatch.setattr(destinations, "SYNC_TIMEOUT_SECONDS", 0.0)


def test_destination_is_added_listed_changed_and_removed(manage, db, tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("canary-7c1e\n")
    assert manage("list_places").out.startswith("No destinations")
    key = ("--access-key", "id", "--secret-key-file", str(secret))
    done = manage("add_place", "offsite", "s3://backups", "--no-encryption", *key)
    assert done.code == 0
    assert "No worker has checked the destination yet." in done.out
    assert Destination.objects.get().secrets.secret_key == "canary-7c1e"
    (found,) = manage("list_places", "--json").json()
    assert (found["name"], found["usable"]) == ("offsite", None)
    assert "canary" not in str(found)

    secret.write_text("new")
    done = manage("change_place", "offsite", *key)
    assert done.code == 0
    assert Destination.objects.get().secrets.secret_key == "new"

    assert manage("remove_place", "offsite", "--confirm", "x").code == 2
    assert manage("remove_place", "offsite", "--confirm", "offsite").code == 0
    assert not Destination.objects.exists()


def test_error_names_its_field(manage, db):
    done = manage("add_place", "offsite", "s3://backups")
    assert (done.code, done.out) == (2, "")
    assert done.err.startswith("access_key: An S3 server needs an access key ID")


@pytest.mark.parametrize("folder", ["snapshots", "snapshots/inner", "link"])
def test_snapshot_folder_cannot_be_a_destination(
    manage, db, settings, tmp_path, folder
):
    settings.PANEL_HOME = tmp_path
    (tmp_path / "link").symlink_to(tmp_path / "snapshots")
    done = manage("add_place", "inner", str(tmp_path / folder), "--no-encryption")
    assert (done.code, Destination.objects.count()) == (2, 0)
    assert "own snapshot folder" in done.err


def test_destination_is_approved_for_keys_only_if_encrypted(manage, db):
    Destination.objects.create(name="nas", where={"address": "/mnt/nas"})
    assert manage("approve_destination", "nas").code == 2
    Destination.objects.update(is_encrypted=True)
    assert "nas is approved for CA keys" in manage("approve_destination", "nas").out
    withdrawn = manage("approve_destination", "nas", "--withdraw", "--json").json()
    assert withdrawn["approved_for_keys"] is False
    archives = manage("approve_destination", "nas", "--archives").out
    assert "nas is approved for panel archives" in archives
    assert "approved for CA keys" not in archives


@pytest.mark.parametrize(
    ("flags", "what", "other"),
    [([], "CA keys", "panel archives"), (["--archives"], "panel archives", "CA keys")],
)
def test_a_withdrawal_says_what_it_deletes_and_what_stays_approved(
    manage, db, flags, what, other
):
    Destination.objects.create(
        name="nas",
        where={"address": "/mnt/nas"},
        approved_for_keys=True,
        approved_for_archives=True,
    )
    told = manage("approve_destination", "nas", "--withdraw", *flags).out
    assert told.startswith(f"nas is not approved for {what}. The panel deletes")
    assert f"nas is still approved for {other}" in told
    assert ("nas --archives --withdraw" in told) == (not flags)


def test_a_late_check_is_not_blamed_on_a_panel_that_runs(manage, db, tmp_path):
    assert (
        "Is the panel running?"
        in manage("add_place", "a", f"{tmp_path}/a", "--no-encryption").out
    )
    Installation.objects.update_or_create(defaults={"last_task_at": timezone.now()})
    assert (
        "may be busy"
        in manage("add_place", "b", f"{tmp_path}/b", "--no-encryption").out
    )
