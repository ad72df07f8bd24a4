"""Record and copy the writes to a source after its cut-over, on two real etcds."""

import shutil
import subprocess
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters.actions.migration import late_writes as late_actions
from clusters.actions.migration.conflicts import overwrite_target, read_conflict
from clusters.actions.migration.late_writes import copy_late_writes, preview_late_copy
from clusters.core.errors import ConflictError, SpecError, Unavailable
from clusters.core.keyspace import errors
from clusters.core.keyspace.wire import KeyRequest
from clusters.engine.migration.late_writes import record_late_writes
from clusters.etcd import late_writes
from clusters.etcd.compat import etcdrpc, open_client
from clusters.models import (
    AuditEntry,
    Cluster,
    ClusterMigration,
    ExternalCluster,
    Observation,
    SnapshotSchedule,
)
from clusters.models.backups.bulk_writes import find_bulk_writes
from clusters.models.external_clusters.late_writes import reopen_copies
from clusters.queries.metrics.load import cluster_load
from clusters.queries.migration.views import migration_view
from tests.engine.conftest import ACTOR
from tests.engine.external.rows import store_external
from tests.engine.keyspace import key_restore
from tests.support import dependencies
from tests.support.external.external_etcd import running_etcd
from tests.support.health.member_logs import running_worker
from tests.support.ports import free_port

pytestmark = pytest.mark.real

broker = key_restore.broker
MOVED = ("same", "edited", "removed", "both", "deleted-there", "edited-there")
LEASE = 7


class Etcd:
    """A running etcd that is stored as an external cluster."""

    def __init__(self, name, running):
        self.running = running
        self.cluster = store_external(name, running.settings)
        port = int(running.urls[0].rpartition(":")[2])
        self.client = open_client("127.0.0.1", port, 60)

    def write(self, values, lease=0):
        """Put each key, or delete it for None."""
        for name, value in values.items():
            if value is None:
                self.client.delete(name)
            else:
                put = etcdrpc.PutRequest(key=name.encode(), value=value, lease=lease)
                self.client.kvstub.Put(put)

    def commit(self, *names):
        """Put the keys in one transaction."""
        puts = [{"request_put": {"key": n.encode(), "value": b"txn"}} for n in names]
        self.client.kvstub.Txn(etcdrpc.TxnRequest(success=puts))

    def read(self):
        return self.client.kvstub.Range(
            etcdrpc.RangeRequest(key=b"\0", range_end=b"\0")
        )

    @property
    def revision(self):
        return self.read().header.revision

    @property
    def values(self):
        return {kv.key.decode(): kv.value for kv in self.read().kvs}

    def compact(self):
        self.client.compact(self.revision)

    def observe(self):
        Observation.keep("healthy", {"revision": self.revision}, cluster=self.cluster)


@pytest.fixture
def pair(transactional_db, broker, tmp_path):
    """The source `old`, and the target `new` that was restored from its snapshot."""
    with running_etcd(tmp_path / "old") as old:
        source = Etcd("old", old)
        source.write(dict.fromkeys(MOVED, b"0"))
        source.client.lease(600, LEASE)
        source.write({"leased": b"0"}, LEASE)
        old.etcdctl("snapshot", "save", str(tmp_path / "db"))
        peer, data = f"http://127.0.0.1:{free_port()}", f"--data-dir={tmp_path}/data"
        command = [
            *(dependencies.etcd_dir(old.line) / "etcdutl", "snapshot", "restore"),
            *(tmp_path / "db", data, "--bump-revision=1000", "--mark-compacted"),
            f"--initial-cluster=default={peer}",
            f"--initial-advertise-peer-urls={peer}",
        ]
        subprocess.run(command, check=True, capture_output=True)
        with running_etcd(tmp_path / "new", flags=[data]) as new:
            target = Etcd("new", new)
            ExternalCluster.objects.filter(pk=target.cluster.pk).update(
                allows_key_writes=True
            )
            ClusterMigration.objects.create(
                source=source.cluster,
                source_name="old",
                target=target.cluster,
                switched_at=timezone.now(),
                source_revision=source.revision,
                checked_revision=source.revision,
                target_revision=target.revision,
            )
            with running_worker(broker), source.client, target.client:
                yield source, target


def outcomes(result):
    return {each.key: each.outcome for each in result.keys}


def copy():
    preview = preview_late_copy(ACTOR, "old")
    report = copy_late_writes(ACTOR, "new", revision=preview.revision)
    assert report == preview
    return outcomes(report)


def open_keys():
    return [w.key for w in migration_view(ClusterMigration.objects.get()).late_writes]


def test_a_snapshot_and_a_count_follow_a_copy(pair):
    source, target = pair
    SnapshotSchedule.objects.get_or_create(cluster=target.cluster)
    source.write({"new": b"1"})
    preview_late_copy(ACTOR, "old")
    began = timezone.now()
    assert not find_bulk_writes(began - timedelta(hours=1), began)
    copy()
    assert list(find_bulk_writes(began, timezone.now())) == [target.cluster.pk]
    assert cluster_load("new").latest["keys"] == len(target.values)


def test_copying_never_overwrites_a_key_that_changed_on_the_target(pair):
    source, target = pair
    written = ("edited", "both", "deleted-there", "new", "new-both", "brief", "raced")
    source.write(dict.fromkeys(written, b"secret") | {"same": b"0"})
    source.write({"removed": None, "edited-there": None, "again": b"1"})
    target.write(dict.fromkeys(("both", "edited-there", "new-both", "brief"), b"own"))
    target.write({"deleted-there": None, "brief": None})
    before = target.revision
    preview = preview_late_copy(ACTOR, "old")
    skipped = ("both", "deleted-there", "edited-there", "new-both", "brief")
    expected = {
        **dict.fromkeys(("edited", "new", "raced", "again"), "put"),
        "removed": "delete",
        "same": "equal",
        **dict.fromkeys(skipped, "changed_on_target"),
    }
    assert (outcomes(preview), target.revision) == (expected, before)

    target.write({"raced": b"own"})
    source.write({"again": b"2", "later": b"2"})
    before = source.revision
    report = copy_late_writes(ACTOR, "old", revision=preview.revision)
    del expected["again"]
    assert outcomes(report) == expected | {"raced": "changed_on_target"}
    assert target.values == {
        **dict.fromkeys(("both", "edited-there", "new-both", "raced"), b"own"),
        "edited": b"secret",
        "new": b"secret",
        "same": b"0",
        "leased": b"0",
    }
    assert (open_keys(), source.revision) == (["again", "later"], before)
    entry = AuditEntry.objects.get(action="migration.copy_writes")
    counts = {"put": 2, "delete": 1, "equal": 1, "changed_on_target": 6}
    assert entry.new == {"revision": preview.revision, **counts}

    # The panel's own copies are no changes, but later ones by the target's clients are.
    target.write({"new": None})
    target.compact()
    source.write(dict.fromkeys(("edited", "removed", "new", "both"), b"3"))
    assert copy() == {
        **dict.fromkeys(("again", "later", "edited", "removed"), "put"),
        **dict.fromkeys(("new", "both"), "changed_on_target"),
    }
    assert [target.values.get(k) for k in ("edited", "new", "both")] == [
        *(b"3", None, b"own")
    ]
    assert (open_keys(), copy()) == ([], {})


def test_a_transaction_is_copied_whole_or_not_at_all(pair, monkeypatch):
    source, target = pair
    target.write({"both": b"own"})
    source.commit("both", "bob")
    source.commit("bob", "carol")
    source.commit("edited", "new")
    source.client.delete_prefix("remove")
    before = target.revision
    assert copy() == {
        "both": "changed_on_target",
        **dict.fromkeys(("bob", "carol"), "transaction_skipped"),
        **dict.fromkeys(("edited", "new"), "put"),
        "removed": "delete",
    }
    assert (target.revision, {"bob", "carol"} & {*target.values}) == (before + 2, set())

    source.commit("x", "y")
    revision = preview_late_copy(ACTOR, "old").revision
    source.write({"y": b"later"})
    assert copy_late_writes(ACTOR, "old", revision=revision).keys == ()
    source.commit(*(f"many/{number}" for number in range(100)), "x")
    source.commit(*(f"more/{number}" for number in range(100)), "x")
    assert set(copy().values()) == {"too_large"}

    monkeypatch.setattr(late_writes, "MAX_LATE_WRITES", len(open_keys()) + 7)
    source.commit("listed", "unlisted")
    assert copy()["listed"] == "transaction_skipped"
    assert target.revision == before + 2


def test_a_write_between_the_read_and_the_copy_is_kept(pair, monkeypatch):
    source, target = pair
    source.write({"edited": b"1", "removed": None, "new": b"1"})
    swap = late_writes.swap_keys

    def write_first(live, keys):
        target.write({keys[0].write.key: b"own"})
        return swap(live, keys)

    monkeypatch.setattr(late_writes, "swap_keys", write_first)
    report = outcomes(copy_late_writes(ACTOR, "old", revision=source.revision))
    assert report == dict.fromkeys(("edited", "new", "removed"), "changed_on_target")
    assert {target.values[key] for key in report} == {b"own"}


def test_a_large_value_is_copied_once_the_target_accepts_it(pair):
    source, target = pair
    (member,) = target.running.members

    def restart(limit):
        member.kill()
        member.flags.append(f"--max-request-bytes={limit}")
        member.start()
        target.running.wait_healthy()
        Cluster.objects.filter(name="new").update(options={"max_request_bytes": limit})

    source.write({"large": b"x" * 5000})
    restart(2000)
    assert copy() == {"large": "too_large"}
    restart(9000)
    assert copy() == {"large": "put"}


def test_a_lease_is_kept_if_the_target_has_it(pair):
    source, target = pair
    source.client.lease(600, 8)
    source.write({"leased": b"1"}, LEASE)
    source.write({"other": b"1"}, 8)
    assert copy() == {"leased": "put", "other": "lease_missing"}
    assert [(kv.value, kv.lease) for kv in target.read().kvs if kv.lease] == [
        (b"1", LEASE)
    ]
    source.client.revoke_lease(8)
    assert copy() == {}
    source.write({"leased": b"2"}, LEASE)
    source.client.revoke_lease(LEASE)
    assert copy() == {"leased": "lease_missing"}
    assert target.values["leased"] == b"1"


def test_a_key_deleted_on_the_target_stays_so_after_both_are_compacted(pair):
    source, target = pair
    source.write({"deleted-there": None})
    source.write({"deleted-there": b"1", "edited": b"1"})
    target.write({"deleted-there": None})
    source.compact()
    target.compact()
    assert copy() == {"deleted-there": "changed_on_target", "edited": "put"}
    assert ClusterMigration.objects.get().has_unlisted_writes


def test_an_interrupted_copy_is_audited_and_continued(pair, monkeypatch):
    source, target = pair
    source.write(dict.fromkeys("abc", b"1"))
    monkeypatch.setattr(late_writes, "PART_SECONDS", 0)
    request, parts = late_actions.request_once, []

    def lose_second_answer(cluster, kind, *arguments, **more):
        answer = request(cluster, kind, *arguments, **more)
        parts.append(kind)
        if kind == KeyRequest.COPY and parts.count(kind) == 2:
            raise errors.unconfirmed_error()
        return answer

    monkeypatch.setattr(late_actions, "request_once", lose_second_answer)
    with pytest.raises(Unavailable):
        copy_late_writes(ACTOR, "old", revision=source.revision)
    assert AuditEntry.objects.filter(new__put=1).count() == 1
    assert copy() == {"b": "equal", "c": "put"}
    assert [kv.version for kv in target.read().kvs if len(kv.key) == 1] == [1, 1, 1]


def test_the_job_lists_a_bounded_number_of_keys(pair, monkeypatch):
    source, _ = pair
    monkeypatch.setattr(late_writes, "MAX_LATE_WRITES", 2)
    source.observe()
    source.write({"a": b"1", "removed": None})
    record_late_writes()
    assert open_keys() == []  # no health check has seen them
    source.observe()
    record_late_writes()
    assert open_keys() == ["a", "removed"]
    assert not ClusterMigration.objects.get().has_unlisted_writes
    source.write({"b": b"1", "a": None})
    source.observe()
    record_late_writes()
    row = ClusterMigration.objects.get()
    assert (open_keys(), row.has_unlisted_writes) == (["a", "removed"], True)
    assert row.checked_revision == row.late_writes["a"]["revision"] == source.revision


def test_a_reset_or_stopped_source_copies_nothing(pair):
    source, target = pair
    source.write({"a": b"1"})
    with pytest.raises(SpecError):
        copy_late_writes(ACTOR, "old", revision=source.revision + 1)
    (member,), before = source.running.members, target.revision
    member.kill()
    stored = list(ClusterMigration.objects.values())
    Observation.keep("healthy", {"revision": 501}, cluster=source.cluster)
    record_late_writes()
    with pytest.raises(Unavailable):
        preview_late_copy(ACTOR, "old")
    assert list(ClusterMigration.objects.values()) == stored

    shutil.rmtree(member.folder / "data")
    member.start()
    source.running.wait_healthy()
    record_late_writes()
    for _ in range(20):  # beyond the revision of the cut-over
        source.running.etcdctl("put", "edited", "factory default")
    with pytest.raises(ConflictError, match="old has been reset or restored"):
        copy_late_writes(ACTOR, "old", revision=21)
    assert target.revision == before


def skip_transaction(source, target):
    target.write({"both": b"target"})
    source.commit("both", "edited")
    assert copy() == {"both": "changed_on_target", "edited": "transaction_skipped"}
    return read_conflict(ACTOR, "old", "edited")


def overwrite(shown, key="both"):
    return overwrite_target(ACTOR, "new", key, fingerprint=shown.fingerprint)


def test_a_skipped_transaction_is_shown_from_both_sides_and_overwritten_whole(pair):
    source, target = pair
    shown = skip_transaction(source, target)
    sides = {one.key: (one.source.preview, one.target.preview) for one in shown.keys}
    assert sides == {"both": ("txn", "target"), "edited": ("txn", "0")}
    before = target.revision

    assert overwrite(shown) == 2

    assert (target.values, target.revision) == (source.values, before + 1)
    row = ClusterMigration.objects.get()
    assert migration_view(row).skipped_writes == ()
    entries = AuditEntry.objects.values_list("action", "cluster_name", "new")
    assert {("migration.read_conflict", name) for name in ("old", "new")} < {
        entry[:2] for entry in entries
    }
    assert "txn" not in f"{row.late_writes} {list(entries)}"
    source.write({"both": b"again"})
    assert copy() == {"both": "put"}


@pytest.mark.parametrize("change", ["source", "target", "deleted", "compacted"])
def test_nothing_is_overwritten_that_changed_after_it_was_shown(pair, change):
    source, target = pair
    shown = skip_transaction(source, target)
    written = source if change == "source" else target
    written.write({"edited": None if change == "deleted" else b"later"})
    if change == "compacted":
        target.compact()
    before = target.revision

    with pytest.raises(ConflictError) as refused:
        overwrite(shown)

    assert (refused.value.code, target.revision) == ("conflict_outdated", before)


def test_a_key_whose_lease_the_target_lacks_is_overwritten_without_it(pair):
    source, target = pair
    source.client.lease(600, 8)
    source.write({"lock": b"1", "removed": None}, 8)
    target.write({"removed": b"target"})
    assert copy() == {"lock": "lease_missing", "removed": "changed_on_target"}
    shown = read_conflict(ACTOR, "old", "lock")
    assert [(one.loses_lease, one.target) for one in shown.keys] == [(True, None)]

    overwrite(shown, "lock")
    overwrite(read_conflict(ACTOR, "old", "removed"), "removed")

    assert target.values == source.values


def test_an_overwritten_key_keeps_the_lease_that_it_has_on_the_target(pair):
    source, target = pair
    target.client.lease(600, 9)
    source.write({"both": b"source"})
    target.write({"both": b"target"}, 9)
    assert copy() == {"both": "changed_on_target"}
    shown = read_conflict(ACTOR, "old", "both")
    assert [one.keeps_lease for one in shown.keys] == [True]

    overwrite(shown, "both")

    value, stored = target.client.get("both")
    assert (value, stored.lease_id) == (b"source", 9)


@pytest.mark.parametrize("side", [0, 1])
def test_nothing_is_overwritten_if_a_lease_ended_after_it_was_shown(pair, side):
    source, target = pair
    source.write({"both": b"source"}, LEASE)
    target.write({"both": b"target"})
    assert copy() == {"both": "changed_on_target"}
    shown = read_conflict(ACTOR, "old", "both")
    pair[side].client.revoke_lease(LEASE)

    with pytest.raises(ConflictError, match="has changed since you compared"):
        overwrite(shown)

    assert target.values["both"] == b"target"


def test_reopened_copies_that_the_target_still_has_clear_themselves(pair):
    source, target = pair
    source.write({"kept": b"1", "removed": None})
    source.commit("half", "lost")
    copy()
    target.write({"lost": None})
    reopen_copies(ClusterMigration.objects.get(), 0, is_reset=False)
    source.observe()
    Observation.keep("healthy", {"serving": 1}, cluster=target.cluster)

    record_late_writes()

    assert open_keys() == ["half", "lost"]


def test_a_copy_says_when_it_cannot_rule_out_a_deleted_key(pair):
    source, target = pair
    source.write({"new": b"1"})
    target.write({"other": b"1"})
    assert not preview_late_copy(ACTOR, "old").may_recreate_keys
    target.write({"other": None, "same": b"1"})
    target.compact()
    assert preview_late_copy(ACTOR, "old").may_recreate_keys
