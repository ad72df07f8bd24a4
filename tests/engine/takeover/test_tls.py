"""A cluster with TLS is taken over with the CA keys at a destination."""

import shutil
import time

import pytest

from clusters import actions
from clusters.actions.backups.destinations import approve_destination
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.backups.change_log import GapReason, name_log
from clusters.core.text import say
from clusters.core.tls.files import CRL_FILE
from clusters.engine.backups import scheduler
from clusters.engine.snapshot_catalog.stale_schedules import mark_stale_schedules
from clusters.engine.tls import delivery
from clusters.models import (
    ChangeRecorder,
    ClientCertificate,
    Cluster,
    Destination,
    KeyCopy,
    Operation,
    Snapshot,
    SnapshotSchedule,
    TlsDelivery,
)
from clusters.pki.inspection import list_revocations
from clusters.queries.backups.destinations import clusters_without_key_copy
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.backups.test_key_copies import (  # noqa: F401 (fixtures)
    AT_ONCE,
    add,
    cas,
    key_files,
    revoked,
    saved,
    taken,
    vault,
)
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up
from tests.engine.takeover.conftest import changes, observe, start_new_panel, take_over
from tests.engine.takeover.test_takeover import refusal

pytestmark = pytest.mark.guarantee


@pytest.fixture
def new_panel(add, vault, settings, tmp_path):  # noqa: F811
    """Return a function that starts a new panel, and gives it this destination."""

    def start(destination):
        sync_destinations()
        start_new_panel()
        settings.PANEL_HOME = tmp_path / "new-home"
        if destination:
            add(destination)
            sync_destinations()

    return start


def test_the_cas_and_revocations_stay_and_renewal_resumes(new_panel, vault, world):  # noqa: F811
    issue_certificate(ACTOR, "a", name="former")
    serial = ClientCertificate.objects.get().serial
    revoke_certificate(ACTOR, "a", serial)
    before, files = cas("a"), world.files("a-etcd1")
    new_panel("vault")
    starts = {k: n for k, n in changes(world).items() if k[0] == "start_instance"}

    take_over()
    delivery.deliver_due()

    assert (cas("a"), revoked("a")) == (before, {serial})
    assert Cluster.objects.get().server_names == ["lb.test"]
    assert TlsDelivery.objects.exclude(confirmed_at=None).count() == 3
    renewed = world.files("a-etcd1")
    assert renewed["server.pem"] != files["server.pem"]
    assert renewed["client-ca.pem"] == files["client-ca.pem"]
    assert starts.items() <= changes(world).items()
    observe()
    assert_healthy(3)
    actions.approve_destination(ACTOR, "vault")
    issue_certificate(ACTOR, "a", name="later")
    sync_destinations()
    (authority,) = saved(vault)["authorities"]
    assert [record["name"] for record in authority["issued"]] == ["former", "later"]
    assert not KeyCopy.objects.get().is_foreign


def test_a_rotation_is_finished_by_the_new_panel(new_panel, change):
    observe()
    assert change("rotate_ca").state == "succeeded"
    state = Cluster.objects.get().tls
    new_panel("vault")

    take_over()

    assert Cluster.objects.get().tls == state
    observe()
    assert change("finish_rotation", **AT_ONCE).state == "succeeded"
    assert_healthy(3)


def test_keys_that_have_not_changed_count_as_saved(new_panel):
    new_panel("vault")

    take_over()
    approve_destination(ACTOR, "vault")
    sync_destinations()

    assert clusters_without_key_copy("a") == ()


def test_it_is_refused_without_the_keys(new_panel, world):
    new_panel("")
    calls = changes(world)

    code, message = refusal(accept=["ca_keys_missing", "member_list_unknown"])

    assert (code, changes(world)) == ("ca_keys_missing", calls)
    assert message.startswith("a uses TLS")


def test_it_is_refused_with_the_keys_of_earlier_cas(
    new_panel,
    vault,  # noqa: F811
    change,
    tmp_path,
):
    shutil.copytree(vault, tmp_path / "stale")
    observe()
    assert change("replace_ca", **AT_ONCE).state == "succeeded"
    new_panel("stale")

    code, message = refusal()

    assert code == "ca_keys_mismatch"
    assert "at stale did not sign the certificates of etcd1, etcd2, etcd3" in message


def test_backups_resume_and_an_earlier_snapshot_is_restored_in_place(
    new_panel, finish, tmp_path
):
    actions.change_schedule(ACTOR, "a", {"hours": 2})
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    earlier = Snapshot.objects.first().pk
    new_panel("vault")

    take_over()

    observe()
    mark_stale_schedules(tmp_path)
    assert not SnapshotSchedule.objects.get().is_stale
    assert scheduler.start_due_snapshots() == 1
    assert finish(Operation.objects.get()).state == "succeeded"
    assert scheduler.start_due_snapshots() == 0
    actions.fetch_snapshot(ACTOR, earlier)
    sync_destinations()
    restore = actions.restore_in_place(
        ACTOR, earlier, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"
    observe()
    assert_healthy(3)


@pytest.mark.parametrize("is_on", [True, False])
def test_continuous_backup_stays_as_it_was_at_the_last_snapshot(
    new_panel, finish, is_on
):
    for continuous in (not is_on, is_on):
        actions.change_schedule(
            ACTOR, "a", {"continuous": continuous}, accept=["less_protection"]
        )
        # Fake members have no change stream, so no recorder begins a log.
        log = name_log(time.time(), Cluster.objects.get().etcd_id, GapReason.ENABLED)
        ChangeRecorder.objects.update(log=log)
        assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    new_panel("vault")

    take_over()

    assert SnapshotSchedule.objects.get().continuous == is_on
    assert ChangeRecorder.objects.exists() == is_on


def test_revocations_that_missed_the_destination_stay(
    new_panel,
    vault,  # noqa: F811
    world,
    tmp_path,
):
    issue_certificate(ACTOR, "a", name="recorded")
    sync_destinations()
    shutil.copytree(vault, tmp_path / "stale")
    issue_certificate(ACTOR, "a", name="unrecorded")
    serials = set(ClientCertificate.objects.values_list("serial", flat=True))
    for serial in serials:
        revoke_certificate(ACTOR, "a", serial)
    delivery.deliver_due()
    new_panel("stale")

    take_over()
    delivery.deliver_due()

    assert TlsDelivery.objects.exclude(confirmed_at=None).count() == 3
    crl = world.files("a-etcd1")[CRL_FILE]
    assert set(list_revocations(crl)) == revoked("a") == serials


def test_a_retired_ca_in_the_saved_keys_is_not_trusted_again(
    new_panel,
    vault,  # noqa: F811
    change,
    tmp_path,
):
    observe()
    assert change("rotate_ca").state == "succeeded"
    sync_destinations()
    shutil.copytree(vault, tmp_path / "stale")
    assert change("finish_rotation", **AT_ONCE).state == "succeeded"
    before = Cluster.objects.get().tls, cas("a")
    new_panel("stale")

    take_over()

    assert (Cluster.objects.get().tls, cas("a")) == before


def test_a_trusted_ca_that_was_not_saved_needs_acceptance(
    new_panel,
    vault,  # noqa: F811
    change,
    tmp_path,
):
    shutil.copytree(vault, tmp_path / "stale")
    observe()
    assert change("rotate_ca").state == "succeeded"
    new_panel("stale")

    assert refusal()[0] == "ca_keys_incomplete"
    take_over(accept=["ca_keys_incomplete"])

    observe()
    assert_healthy(3)


def test_a_rotation_that_was_interrupted_between_members_skips_no_round(
    new_panel, change
):
    observe()
    assert change("rotate_ca").state == "succeeded"
    cluster = Cluster.objects.get()
    state = cluster.tls
    first = cluster.members.filter(name="etcd1")
    first.update(tls=state | {"issuer": 2})
    TlsDelivery.mark_pending(first.values_list("pk", flat=True))
    delivery.deliver_due()
    new_panel("vault")

    take_over()

    assert (Cluster.objects.get().tls, first.get().tls["issuer"]) == (state, 2)
    observe()
    assert change("finish_rotation", **AT_ONCE).state == "succeeded"
    assert_healthy(3)


def test_the_refusal_names_a_destination_that_cannot_be_read(new_panel):
    new_panel("")
    assert refusal()[1].endswith("restore a snapshot as a new cluster instead.")

    Destination.objects.create(name="vault", where={})
    assert refusal()[1].endswith("vault is not checked yet.")

    why, cure = say("The passphrase is wrong."), say("Add it again.")
    Destination.objects.update(code="any", reason=why.as_json(), cure=cure.as_json())
    assert refusal()[1].endswith(f"vault is failing. {why} {cure}")
    assert "new cluster" not in refusal()[1]


def list_destination():
    Destination.objects.update(listed_at=None)
    sync_destinations()


@pytest.fixture
def former_panel(new_panel, settings):
    """Be the panel that saved the keys, and has just read the record of a takeover."""
    old, home = back_up(), settings.PANEL_HOME
    new_panel("vault")
    take_over()
    observe()
    old.put_back()
    settings.PANEL_HOME = home
    observe()


def test_the_former_panel_keeps_the_key_file_on_withdrawing(former_panel, vault):  # noqa: F811
    before = saved(vault)
    list_destination()

    actions.approve_destination(ACTOR, "vault", approved=False)
    list_destination()

    assert saved(vault) == before


def test_the_former_panel_keeps_the_key_file_on_forgetting_the_cluster(
    former_panel,
    vault,  # noqa: F811
    finish,
):
    before = saved(vault)

    finish(actions.delete_cluster(ACTOR, "a", confirm="a"))
    actions.delete_snapshot(ACTOR, Snapshot.objects.get().pk)
    for _ in range(2):
        list_destination()

    assert not Snapshot.objects.exists()
    assert saved(vault) == before


def test_the_former_panel_saves_no_outdated_keys(former_panel, vault):  # noqa: F811
    key_files(vault)[0].unlink()

    list_destination()

    assert (key_files(vault), clusters_without_key_copy()) == ([], ())


def test_a_deleted_key_file_is_written_again(new_panel, vault):  # noqa: F811
    new_panel("vault")
    take_over()
    actions.approve_destination(ACTOR, "vault")
    sync_destinations()
    before = saved(vault)

    key_files(vault)[0].unlink()  # by a former panel that has not read the record
    list_destination()

    assert saved(vault) == before
