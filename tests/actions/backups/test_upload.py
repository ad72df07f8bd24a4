"""Uploaded snapshots, which belong to no cluster."""

import pytest

from clusters import actions, queries
from clusters.backups.folder import SnapshotFolder
from clusters.core.errors import NotFoundError, SpecError
from clusters.core.observed import HostFacts
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.models import Observation, Operation, Snapshot
from tests.support import builders
from tests.support.etcd_files.samples import (
    KEYS,
    LINES,
    REVISION,
    database,
    sample,
    with_checksum,
)

pytestmark = [pytest.mark.django_db, pytest.mark.quick]


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def upload(ann):
    def send(content, *, file="", **known):
        with actions.upload_snapshot(builders.make_actor(ann), **known) as upload:
            upload.write(content)
            return upload.keep(file=file)

    return send


@pytest.mark.parametrize("line", LINES)
def test_manifest_is_read_from_the_file(upload, line):
    row = queries.snapshot_row(upload(sample(line), name="shop").pk)
    assert (row.cluster, row.keys, row.revision) == ("shop", KEYS, REVISION)
    assert (row.etcd_version, row.size) == (f"{line}.0", len(sample(line)))
    assert (row.agreement, row.uploaded, row.is_there) == ("uploaded", True, False)


def test_catalog_refresh_keeps_an_uploaded_snapshot(upload, home):
    row = upload(sample())
    SnapshotCatalog(SnapshotFolder(home / "snapshots"), 1 << 40).maintain()
    assert Snapshot.objects.get() == row


@pytest.mark.parametrize(
    ("file", "name"),
    [
        ("/mnt/shop-2026-12-18T14-00-00Z-r28114.db", "shop"),
        ("etcd-snapshot-server-1-1766412000", "etcd-snapshot-server-1-1766412000"),
        ("Backup vom 3. März.db", "backup-vom-3-m-rz"),
        ("shop-2026-12-18T14-00-00Z-r28114-2.db.tar.gz", "shop"),
        ("1.db", "uploaded"),
        ("", "uploaded"),
    ],
)
def test_name_defaults_to_the_file_name(upload, file, name):
    assert upload(sample(), file=file).cluster_name == name


def test_upload_cannot_use_the_name_of_a_cluster(upload, docker):
    builders.cluster_row("shop")
    with pytest.raises(SpecError) as refused:
        upload(sample(), name="shop")
    assert refused.value.code == "name_taken"
    assert upload(sample(), file="shop.db").cluster_name == "shop-1"


def test_invalid_name_is_rejected_before_the_upload(ann):
    with pytest.raises(SpecError) as refused:
        actions.upload_snapshot(builders.make_actor(ann), name="Shop!")
    assert refused.value.code == "name_invalid"


def test_unknown_etcd_minor_version_is_rejected(upload):
    newer = with_checksum(database().replace(b"3.7.0", b"3.9.0"))
    with pytest.raises(SpecError) as refused:
        upload(newer)
    assert "is from etcd 3.9.0, but this panel supports" in str(refused.value.text)
    assert not Snapshot.objects.exists()


def test_corrupt_snapshot_is_rejected(upload):
    content = bytearray(database())
    content[3 * 4096 : 4 * 4096] = bytes(4096)
    content[4 * 4096 : 5 * 4096] = bytes(4096)
    with pytest.raises(SpecError) as refused:
        upload(with_checksum(content))
    assert refused.value.code == "snapshot_damaged"


def test_upload_counts_toward_the_snapshot_quota(upload, settings):
    settings.PANEL_SNAPSHOTS_GB = 1
    row = upload(sample())
    Snapshot.objects.filter(pk=row.pk).update(size=1 << 30)
    with pytest.raises(SpecError) as refused:
        upload(sample())
    assert refused.value.code == "snapshots_full"


def set_host_versions(host, *versions):
    facts = HostFacts(usable=True, versions=versions)
    Observation.keep("usable", facts.as_json(), host=host)


@pytest.mark.parametrize(
    ("line", "there", "subnet_site"),
    [
        ("3.5", ("3.4.45", "3.5.36", "3.6.17"), "3.5.36"),
        ("3.5", ("3.4.45", "3.6.17", "3.7.4"), "3.6.17"),
        ("3.4", ("3.7.4",), "3.7.4"),
    ],
)
def test_restore_as_new_picks_a_compatible_release(
    upload, ann, local, line, there, subnet_site
):
    set_host_versions(local, *there)
    row = upload(sample(line), name="shop")
    actions.restore_as_new(builders.make_actor(ann), row.pk, "shop")
    made = Operation.objects.get(kind="create")
    assert (made.cluster.version, made.cluster.size) == (subnet_site, 3)


def test_restore_as_new_asks_before_it_picks_a_release_that_loses_data(
    upload, ann, local
):
    set_host_versions(local, "3.6.4")
    actor, row = builders.make_actor(ann), upload(sample("3.6"))
    with pytest.raises(SpecError) as refused:
        actions.restore_as_new(actor, row.pk, "shop")
    assert refused.value.code == "release_data_loss"
    actions.restore_as_new(actor, row.pk, "shop", accept=["release_data_loss"])
    assert Operation.objects.get(kind="create").cluster.version == "3.6.4"


def test_restore_as_new_fails_without_a_compatible_release(upload, ann, local):
    set_host_versions(local, "3.5.36")
    row = upload(sample("3.7"))
    with pytest.raises(SpecError) as refused:
        actions.restore_as_new(builders.make_actor(ann), row.pk, "shop")
    assert refused.value.code == "version_not_on_host"


def test_upload_cannot_be_restored_in_place(upload, ann):
    row = upload(sample())
    with pytest.raises(NotFoundError) as refused:
        actions.restore_in_place(builders.make_actor(ann), row.pk, confirm="uploaded")
    assert "was uploaded" in str(refused.value.text)


def test_verification_needs_no_cluster_and_can_be_retried(upload, ann, local):
    set_host_versions(local, "3.7.4")
    row = upload(sample())
    actor = builders.make_actor(ann)
    tried = actions.verify_snapshot(actor, row.pk)
    assert (tried.cluster, tried.cluster_name) == (None, "uploaded")
    Operation.objects.filter(pk=tried.pk).update(state="failed")
    again = actions.retry_operation(actor, tried.pk)
    assert again.request["spec"] == tried.request["spec"]
