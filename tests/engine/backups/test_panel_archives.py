"""An approved destination has a current archive, from which a new panel is restored."""

import io
import json
import shutil
import uuid
from datetime import timedelta

import pytest
from django.contrib.auth.models import User
from django.core.management import call_command
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.accounts.users import UserRequest, change_user
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.takeover import mark_restored, take_over
from clusters.backups.destination import SnapshotDestination
from clusters.backups.epoch_records import EpochDestination
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.engine.backups import archive_sync
from clusters.engine.backups.archive_sync import has_pending_archive
from clusters.models import ApiToken, Cluster, Destination, Host, Installation, Member
from clusters.models.roles import UserRole
from clusters.models.tls.authorities import create_authority
from clusters.queries.checkup.report import checkup_report
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support import builders
from tests.support.accounts.credentials import single_sign_on
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.panel_archives import (
    PASSPHRASE,
    passphrase_file,  # noqa: F401 (a fixture)
    use_home,
)

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.guarantee]


@pytest.fixture
def vault(passphrase_file, settings, tmp_path):  # noqa: F811 (the fixture)
    """An encrypted folder that is approved only for CA keys."""
    use_home(settings, tmp_path / "old", key="the original panel's key")
    (tmp_path / "vault").mkdir()
    add_destination(DestinationAddress(address=str(tmp_path / "vault")))
    actions.approve_destination(ACTOR, "vault")
    builders.cluster_row("shop")
    sync_destinations()
    return tmp_path / "vault"


@pytest.fixture
def approved(vault):
    approve_archives(ACTOR, "vault")
    sync_destinations()
    return vault


def add_destination(where, **access):
    secrets = DestinationSecrets(passphrase=PASSPHRASE, **access)
    request = destination_request(name="vault", where=where, secrets=secrets)
    actions.add_destination(ACTOR, request)


def archives(folder):
    return sorted(folder.glob("panel-*/*.archive"))


def is_due():
    return has_pending_archive(Destination.objects.get())


def restore(tmp_path, *arguments):
    output, passphrase = io.StringIO(), f"--passphrase-file={tmp_path}/passphrase"
    try:
        call_command("restore_panel", *arguments, passphrase, "--json", stdout=output)
    except SystemExit as ended:
        return {"exit": ended.code, **json.loads(output.getvalue())}
    return json.loads(output.getvalue())


def lose_panel(settings, tmp_path):
    call_command("flush", interactive=False)
    use_home(settings, tmp_path / "new", key="the new home's key")


@pytest.mark.parametrize("at", [0, 200, -1], ids=["format", "key", "records"])
def test_an_archive_that_was_damaged_in_transit_is_restored(
    approved, settings, tmp_path, monkeypatch, at
):
    (file,) = archives(approved)
    damaged = bytearray(intact := file.read_bytes())
    damaged[at] ^= 1
    transfers = [[intact], [damaged, b"more"]]
    monkeypatch.setattr(SnapshotDestination, "read_file", lambda *_: transfers.pop())
    lose_panel(settings, tmp_path)
    assert restore(tmp_path, str(approved)).get("clusters") == 1


def test_archives_need_their_own_approval_and_leave_with_it(vault):
    def is_reported():
        Destination.objects.update(on_panel_disk=False)
        return "no_panel_archive" in {i.code for i in checkup_report("shop").items}

    assert (archives(vault), is_reported()) == ([], True)
    approve_archives(ACTOR, "vault")
    sync_destinations()
    (own,) = archives(vault)
    assert (queries.destination_row("vault").archives, is_reported()) == (1, False)
    other = shutil.copytree(own.parent, vault / f"panel-{uuid.uuid4()}")

    approve_archives(ACTOR, "vault", approved=False)
    sync_destinations()

    assert archives(vault) == [other / own.name]
    assert (queries.destination_row("vault").archives, is_reported()) == (0, True)


def test_each_change_makes_an_archive_due_but_use_does_not(approved):
    changes = (
        lambda: builders.host_row("second"),
        lambda: Member.objects.filter(ordinal=1).update(etcd_id="1f"),
        lambda: create_authority(Cluster.objects.get(), 1),
        lambda: User.objects.create_user("ann"),
        lambda: ApiToken.objects.create(user=User.objects.get(), name="ci"),
    )
    for count, change in enumerate(changes, start=2):
        change()
        assert is_due()
        sync_destinations()
        assert len(archives(approved)) == count

    now = timezone.now()
    User.objects.update(last_login=now)
    ApiToken.objects.update(last_used=now)
    Cluster.objects.update(next_check_at=now)
    Host.objects.update(check_requested_at=now)
    assert not is_due()


def test_disabling_a_suspended_user_makes_an_archive_due_but_a_login_does_not(approved):
    sam = single_sign_on("sam", "oncall")
    sync_destinations()
    single_sign_on("sam", "oncall")
    assert not is_due()
    single_sign_on("sam")
    sync_destinations()

    request = UserRequest(name="sam", role=UserRole.VIEWER, is_active=False)
    change_user(ACTOR, sam.pk, request)

    assert is_due()


def test_unchanged_panel_is_archived_again_after_a_day(approved, monkeypatch):
    tomorrow = timezone.now() + timedelta(days=1)
    monkeypatch.setattr(timezone, "now", lambda: tomorrow)

    sync_destinations()

    assert len(archives(approved)) == 2


def test_archive_from_during_an_operation_is_followed_by_another(approved):
    operation = builders.operation_row("shop", kind="resize")
    builders.host_row("second")
    sync_destinations()
    assert not is_due()

    builders.end(operation)

    assert is_due()


def test_only_an_active_panel_writes_and_prunes(approved):
    (first,) = archives(approved)
    for n in range(2, 42):  # two on each of 20 days
        name = f"{n:06}-2020-01-{n // 2:02}T00-00-00Z.archive"
        shutil.copy(first, first.with_name(name))
    first.unlink()
    mark_restored()
    sync_destinations()
    assert len(archives(approved)) == 40

    take_over(ACTOR)
    sync_destinations()

    kept = [int(file.name[:6]) for file in archives(approved)]
    assert kept == [*range(17, 33, 2), *range(33, 43)]


def test_altered_upload_is_removed_and_reported(approved, monkeypatch):
    before, save = archives(approved), SnapshotDestination.save_archive
    monkeypatch.setattr(
        SnapshotDestination,
        "save_archive",
        lambda files, name, chunks, size: save(files, name, [b"other bytes"], size),
    )
    builders.host_row("second")

    sync_destinations()

    assert (archives(approved), Destination.objects.get().code) == (
        before,
        "copy_altered",
    )
    assert is_due()


def test_slow_archive_is_followed_by_a_pause(approved, monkeypatch):
    Destination.objects.update(
        last_archive=Destination.objects.get().last_archive | {"seconds": 60}
    )
    builders.host_row("second")
    assert not is_due()

    later = timezone.now() + timedelta(minutes=5)
    monkeypatch.setattr(timezone, "now", lambda: later)

    assert is_due()


def test_takeover_during_the_dump_prevents_the_upload(approved, monkeypatch):
    before, write = archives(approved), archive_sync.write_archive

    def write_during_takeover(*arguments):
        write(*arguments)
        destination = Destination.objects.get()
        EpochDestination(destination.address, destination.secrets).save_epoch(
            Installation.get_id(), 7
        )

    monkeypatch.setattr(archive_sync, "write_archive", write_during_takeover)
    builders.host_row("second")

    sync_destinations()

    assert archives(approved) == before


def test_archive_opens_although_the_key_file_was_damaged(approved, settings, tmp_path):
    (approved / "etcdpanel-key.age").write_bytes(b"damaged")
    builders.host_row("second")
    sync_destinations()
    lose_panel(settings, tmp_path)

    assert restore(tmp_path, str(approved))["clusters"] == 1
    assert Host.objects.filter(name="second").exists()


def test_damaged_archive_names_the_one_before_it(approved, settings, tmp_path):
    builders.host_row("second")
    sync_destinations()
    previous, newest = archives(approved)
    newest.write_bytes(newest.read_bytes()[:-20])
    lose_panel(settings, tmp_path)

    option = restore(tmp_path, str(approved))["advice"].split()[-2:]

    assert restore(tmp_path, str(approved), *option)["source"] == str(previous)


def test_new_panel_needs_only_the_folder_and_its_passphrase(
    approved, settings, tmp_path
):
    panel, key = Installation.get_id(), Installation.ssh_private_key()
    sync_destinations()
    newest = archives(approved)[-1]
    lose_panel(settings, tmp_path)
    assert restore(tmp_path, str(tmp_path / "old"))["code"] == "no_archive"
    other = shutil.copytree(newest.parent, approved / f"panel-{uuid.uuid4()}")
    refused, name = restore(tmp_path, str(approved)), newest.relative_to(approved)
    assert (refused["code"], str(name) in refused["advice"]) == ("several_panels", True)
    assert restore(tmp_path, str(approved), "--archive=../x")["code"] == "no_archive"
    shutil.rmtree(other)

    done = restore(tmp_path, str(approved), "--take-over")

    assert (done["source"], done["panel"], done["clusters"]) == (str(newest), panel, 1)
    assert Installation.ssh_private_key() == key
    sync_destinations()
    assert archives(approved)[-2] == newest
