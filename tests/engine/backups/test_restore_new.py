"""The version, size, ports and options of a cluster restored from a snapshot."""

from functools import partial
from uuid import uuid4

import pytest

from clusters import actions
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.errors import SpecError
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.models import Cluster, Snapshot
from tests.engine.conftest import ACTOR

MIB = 1024**2
QUOTA = "quota_backend_bytes"
PORTS = {"client_ports": (14101, 14103, 14105), "peer_ports": (14201, 14203, 14205)}


@pytest.fixture
def taken(form, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    options = {QUOTA: 16 * MIB, "max_wals": 7}
    form("snapshot", version="3.6.17", options=options, **PORTS)
    return Snapshot.objects.get()


def restore(taken, name="b", **settings):
    chosen = RestoreSettings(**settings)
    return actions.restore_as_new(ACTOR, taken.pk, name, settings=chosen)


def ports(name):
    members = Cluster.objects.get(name=name).to_spec().members
    return {
        "client_ports": tuple(member.client_port for member in members),
        "peer_ports": tuple(member.peer_port for member in members),
    }


def test_the_default_version_is_the_one_that_wrote_the_snapshot(taken):
    """Mimic a snapshot taken before an upgrade: `create` has the target version."""
    taken.manifest["create"] |= {"version": "3.7.4", "image": "own.test/etcd:v3.7.4"}
    taken.save()
    cluster = restore(taken).cluster
    assert (cluster.version, cluster.image) == ("3.6.17", "own.test/etcd:v3.6.17")


def test_a_copy_follows_its_source_and_an_upload_gets_the_defaults(taken):
    copy = restore(taken).cluster
    assert copy.options == NARROW_CORS | Cluster.objects.get(name="a").options
    assert not copy.tls
    assert not hasattr(copy, "auto_defragmentation")
    taken.manifest |= {"uploaded": True, "create": {"name": "a", "size": 3}}
    taken.cluster_uuid = str(uuid4())
    taken.save()
    upload = restore(taken, "c").cluster
    assert upload.options == COMPACTION | NARROW_CORS
    assert hasattr(upload, "auto_defragmentation")


def test_settings_replace_those_of_the_old_cluster(taken, finish):
    chosen = {"client_ports": (14301,), "peer_ports": (14302,)}
    options = {"max_wals": None, "log_level": "warn"}
    started = restore(taken, version="3.7.4", size=1, options=options, **chosen)
    assert finish(started).state == "succeeded"
    cluster = Cluster.objects.get(name="b")
    assert (cluster.version, cluster.size, ports("b")) == ("3.7.4", 1, chosen)
    assert cluster.options == NARROW_CORS | {QUOTA: 16 * MIB, "log_level": "warn"}


def test_bad_settings_create_nothing(taken):
    for settings, code in (
        ({"version": "3.5.36"}, "snapshot_newer"),
        ({"version": "3.5"}, "snapshot_newer"),
        ({"version": "latest!"}, "version_unknown"),
        ({"size": 2}, "size_even"),
        ({"options": {"max_walls": None}}, "option_invalid"),
    ):
        with pytest.raises(SpecError) as refused:
            restore(taken, **settings)
        assert refused.value.code == code
    assert Cluster.objects.count() == 1


@pytest.mark.parametrize("lacking", [{"ports": None}, {"operation": ""}])
def test_a_deleted_cluster_gets_its_free_ports_back(taken, finish, delete, lacking):
    """Older manifests have no ports, and another panel does not have the operation."""
    assert finish(delete()).state == "succeeded"
    Snapshot.objects.update(manifest=taken.manifest | lacking)
    assert finish(restore(taken, size=1)).state == "succeeded"
    assert ports("b") == {"client_ports": (14101,), "peer_ports": (14201,)}
    assert finish(restore(taken, "c", size=5)).state == "succeeded"
    clients = ports("c")["client_ports"]
    assert clients[0] != 14101
    assert clients[1:3] == (14103, 14105)


def test_a_snapshot_larger_than_the_quota_is_refused(taken):
    taken.manifest["size"] = 25 * MIB
    taken.save()
    with pytest.raises(SpecError) as refused:
        restore(taken)
    assert refused.value.code == "quota_below_data"
    assert str(32 * MIB) in str(refused.value.text)
    assert restore(taken, options={QUOTA: 32 * MIB}).cluster.options[QUOTA] == 32 * MIB


def test_manifest_cannot_set_a_flag_that_is_refused_or_not_accepted(taken):
    taken.manifest["create"]["options"] = {"unsafe_no_fsync": True, "cors": "*"}
    taken.save()
    start = partial(actions.restore_as_new, ACTOR, taken.pk, "b")
    without = RestoreSettings(options={"unsafe_no_fsync": None})
    with pytest.raises(SpecError, match="can lose data"):
        start(accept=["other_flag"])
    with pytest.raises(SpecError, match="--cors"):
        start(settings=without)
    started = start(accept=["other_flag"], settings=without)
    assert started.cluster.options == {"cors": "*"}
