"""A cluster with TLS is taken over with the CA keys at a destination."""

import shutil

import pytest

from clusters import actions
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.engine.tls import delivery
from clusters.models import ClientCertificate, Cluster, TlsDelivery
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.backups.test_key_copies import (  # noqa: F401 (fixtures)
    AT_ONCE,
    add,
    cas,
    key_files,
    revoked,
    taken,
    vault,
)
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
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
    sync_destinations()
    assert len(key_files(vault)) == 2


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
