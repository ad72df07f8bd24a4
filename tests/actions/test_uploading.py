"""A snapshot from elsewhere becomes one of the panel, and of no cluster."""

import pytest

from clusters import actions, queries
from clusters.core.errors import NotFoundError, SpecError
from clusters.core.observed import HostFacts
from clusters.engine.shelf import SnapshotCatalog
from clusters.models import Observation, Operation, Snapshot
from clusters.snapshots.folder import SnapshotFolder
from tests import builders
from tests.samples import KEYS, LINES, REVISION, database, sample, sealed

pytestmark = pytest.mark.django_db


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def upload(ann):
    def send(content, *, file="", **known):
        with actions.upload_snapshot(builders.asker(ann), **known) as upload:
            upload.write(content)
            return upload.keep(file=file)

    return send


@pytest.mark.parametrize("line", LINES)
def test_its_manifest_is_what_the_file_says(upload, line):
    row = queries.snapshot_row(upload(sample(line), name="shop").pk)
    assert (row.cluster, row.keys, row.revision) == ("shop", KEYS, REVISION)
    assert (row.etcd_version, row.size) == (f"{line}.0", len(sample(line)))
    assert (row.agreement, row.uploaded, row.is_there) == ("uploaded", True, False)


def test_the_workers_look_at_the_folder_keeps_it(upload, home):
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
def test_its_name_comes_from_the_file_if_nobody_says_one(upload, file, name):
    assert upload(sample(), file=file).cluster_name == name


def test_no_name_of_a_cluster_stands_for_it(upload, docker):
    builders.cluster_row("shop")
    with pytest.raises(SpecError) as refused:
        upload(sample(), name="shop")
    assert refused.value.code == "name_taken"
    assert upload(sample(), file="shop.db").cluster_name == "shop-1"


def test_a_wrong_name_is_refused_before_anything_comes(ann):
    with pytest.raises(SpecError) as refused:
        actions.upload_snapshot(builders.asker(ann), name="Shop!")
    assert refused.value.code == "name_invalid"


def test_a_line_of_etcd_that_nobody_knows_yet_is_refused(upload):
    newer = sealed(database().replace(b"3.7.0", b"3.9.0"))
    with pytest.raises(SpecError) as refused:
        upload(newer)
    assert "is from etcd 3.9.0, but this panel supports" in str(refused.value.text)
    assert not Snapshot.objects.exists()


def test_what_is_damaged_inside_is_refused(upload):
    content = bytearray(database())
    content[3 * 4096 : 4 * 4096] = bytes(4096)
    content[4 * 4096 : 5 * 4096] = bytes(4096)
    with pytest.raises(SpecError) as refused:
        upload(sealed(content))
    assert refused.value.code == "snapshot_damaged"


def test_it_shares_the_room_with_all_others(upload, settings):
    settings.PANEL_SNAPSHOTS_GB = 1
    row = upload(sample())
    Snapshot.objects.filter(pk=row.pk).update(size=1 << 30)
    with pytest.raises(SpecError) as refused:
        upload(sample())
    assert refused.value.code == "snapshots_full"


def has(host, *versions):
    facts = HostFacts(usable=True, versions=versions)
    Observation.keep("usable", facts.as_json(), host=host)


@pytest.mark.parametrize(
    ("line", "there", "chosen"),
    [
        ("3.5", ("3.4.45", "3.5.36", "3.6.17"), "3.5.36"),
        ("3.5", ("3.4.45", "3.6.17", "3.7.4"), "3.6.17"),
        ("3.4", ("3.7.4",), "3.7.4"),
    ],
)
def test_a_new_cluster_gets_a_release_that_reads_it(
    upload, ann, local, line, there, chosen
):
    has(local, *there)
    row = upload(sample(line), name="shop")
    actions.restore_as_new(builders.asker(ann), row.pk, "shop")
    made = Operation.objects.get(kind="create")
    assert (made.cluster.version, made.cluster.size) == (chosen, 3)


def test_without_such_a_release_none_is_made(upload, ann, local):
    has(local, "3.5.36")
    row = upload(sample("3.7"))
    with pytest.raises(SpecError) as refused:
        actions.restore_as_new(builders.asker(ann), row.pk, "shop")
    assert refused.value.code == "version_not_on_host"


def test_no_cluster_goes_back_to_it(upload, ann):
    row = upload(sample())
    with pytest.raises(NotFoundError) as refused:
        actions.restore_in_place(builders.asker(ann), row.pk, confirm="uploaded")
    assert "was uploaded" in str(refused.value.text)


def test_it_is_tried_without_a_cluster_and_again(upload, ann, local):
    has(local, "3.7.4")
    row = upload(sample())
    asker = builders.asker(ann)
    tried = actions.verify_snapshot(asker, row.pk)
    assert (tried.cluster, tried.cluster_name) == (None, "uploaded")
    Operation.objects.filter(pk=tried.pk).update(state="failed")
    again = actions.retry_operation(asker, tried.pk)
    assert again.request["spec"] == tried.request["spec"]
