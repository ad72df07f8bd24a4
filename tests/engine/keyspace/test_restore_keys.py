"""Comparing a snapshot with real etcd, and restoring single keys."""

import gc
import os
import random
import threading
from dataclasses import asdict, replace
from unittest.mock import patch

import pytest
from django.core import serializers
from django.db import connections

from clusters import actions
from clusters.actions.backups import downloads
from clusters.actions.backups.key_comparison import diff_snapshot_key
from clusters.actions.backups.key_restore import preview_key_restore
from clusters.backups import key_restore as writing
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.key_comparison import KeyState
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import ConflictError, SpecError, Unavailable
from clusters.core.keyspace.errors import quota_error
from clusters.core.text import say
from clusters.engine import shutdown, wiring
from clusters.engine.backups import key_comparison
from clusters.engine.operations import dispatch
from clusters.engine.operations.step_runner import StepRunner
from clusters.engine.steps import restore_keys as restore_step
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.revision_keys import RevisionKeys
from clusters.etcd_files import snapshot_keys
from clusters.models import (
    AuditEntry,
    Destination,
    Event,
    ExternalCluster,
    Operation,
    StepRecord,
)
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.engine.keyspace import key_restore
from tests.support.backups.destination_requests import destination_request
from tests.support.external.external_etcd import running_etcd

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys


def states(keys, comparison):
    return {k.key.removeprefix(keys.prefix): k.state for k in comparison.keys}


def numbered(count):
    return {f"{number:04}": b"%d" % number for number in range(count)}


def after_each_write(monkeypatch, callback):
    put_all = RevisionKeys.put_all

    def put_and_call(self, puts):
        result = put_all(self, puts)
        callback()
        if threading.current_thread() is not threading.main_thread():
            connections.close_all()  # the restore's own threads open none
        return result

    monkeypatch.setattr(RevisionKeys, "put_all", put_and_call)


@pytest.mark.guarantee
def test_restore_uses_last_revisions_and_leaves_other_keys_alone(keys, caplog):
    keys.put({"gone": b"1", "again": b"1", "edited": b"1", "same": b"1"})
    keys.delete("gone", "again")
    keys.put({"again": b"planted-old", "edited": b"2", b"\xff\0": b"", "<b>": b"1"})
    keys.client.put(keys.prefix[:-1] + "0", "outside")
    keys.take_snapshot()
    keys.delete("again", b"\xff\0", "<b>")
    keys.put({"edited": b"planted-new", "new": b"1", "same": b"1"})
    keys.client.delete(keys.prefix[:-1] + "0")
    before = keys.stored()

    assert states(keys, keys.compare()) == {
        **dict.fromkeys(("again", r"\xff\x00", "<b>"), "missing"),
        "edited": "changed",
        "new": "added",
    }
    diff = diff_snapshot_key(ACTOR, "prod", keys.snapshot.pk, keys.prefix + "edited")
    assert diff.lines[1:] == ("-planted-new", "+2")
    assert keys.restore(keys=(keys.prefix + r"\xff\x00",)).state == "succeeded"
    assert keys.stored().keys() - before.keys() == {"\xff\0"}
    assert keys.restore().explanation == "Restored 2 keys."
    assert keys.stored()["edited"] == before["edited"]
    assert keys.restore(changed=True).explanation == "Restored 1 key."

    after = keys.stored()
    assert (after["again"].value, after["edited"].value) == (b"planted-old", b"2")
    assert (after["new"], after["same"]) == (before["new"], before["same"])
    assert "gone" not in after
    assert keys.client.get(keys.prefix[:-1] + "0")[0] is None
    models = (Operation, StepRecord, Event, AuditEntry)
    rows = "".join(serializers.serialize("json", m.objects.all()) for m in models)
    assert "planted" not in rows + caplog.text
    assert {"snapshot.compare", "snapshot.read_value", "cluster.restore_keys"} <= set(
        AuditEntry.objects.values_list("action", flat=True)
    )


def test_pages_and_counts_match_a_model_however_the_work_is_split(keys, monkeypatch):
    rng = random.Random(1)
    old = {name: b"old" for name in numbered(300) if rng.random() < 0.6}
    new = {n: rng.choice([b"old", b"new"]) for n in numbered(340) if rng.random() < 0.6}
    keys.put(old)
    keys.take_snapshot()
    keys.delete_all()
    keys.put(new)
    monkeypatch.setattr(key_comparison, "PART_SECONDS", 0)
    monkeypatch.setattr(snapshot_keys, "_MAX_BATCH_KEYS", 40)
    expected = dict.fromkeys(new, "added") | dict.fromkeys(old, "missing")
    expected |= {
        n: "unchanged" if old[n] == new[n] else "changed" for n in old.keys() & new
    }

    for wanted in (tuple(KeyState), ("added",), ("missing",)):
        page = keys.compare(states=wanted, limit=60)
        for state in KeyState:
            assert asdict(page.counts)[state] == list(expected.values()).count(state)
        found = list(states(keys, page).items())
        keys.put({"later": b"1"})
        while page.next:
            page = keys.compare(
                states=wanted, limit=60, after=page.next, revision=page.revision
            )
            found += states(keys, page).items()
        keys.delete("later")
        assert found == sorted(each for each in expected.items() if each[1] in wanted)
    assert keys.compare(prefix="").counts.missing >= list(expected.values()).count(
        "missing"
    )


@pytest.mark.guarantee
def test_writes_after_the_comparison_are_kept_and_reported(keys, monkeypatch):
    keys.put(numbered(200))
    keys.take_snapshot()
    keys.delete_all()
    keys.put({"0001": b"changed", "0002": b"changed", "0003": b"3", "0004": b"4"})
    compared = keys.compare()
    keys.put({"0000": b"later", "0001": b"later", "0003": b"later"})
    keys.delete("0002", "0004")
    after_each_write(monkeypatch, lambda: keys.put({"0199": b"later"}))

    done = keys.restore(compared, changed=True)

    expected = numbered(200) | dict.fromkeys(("0000", "0001", "0003", "0199"), b"later")
    del expected["0002"], expected["0004"]
    assert keys.values() == expected
    skipped = ", ".join(keys.prefix + name for name in ("0000", "0001", "0002", "0199"))
    assert done.explanation == (
        f"Restored 194 keys. Skipped 4 keys (written after the comparison): {skipped}."
    )


def limit_panel_to_prefix(keys):
    etcd = keys.etcd
    etcd.etcdctl("role", "add", "app")
    etcd.etcdctl(
        "role", "grant-permission", "app", "readwrite", keys.prefix, "--prefix"
    )
    etcd.etcdctl("user", "add", "app:secret")
    etcd.etcdctl("user", "grant-role", "app", "app")
    etcd.enable_auth()
    external = ExternalCluster.objects.get()
    external.set_settings(replace(etcd.settings, user="app", password="secret"))
    external.save()


@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_a_batch_with_conflicts_costs_one_more_call(
    connect, tmp_path, monkeypatch, line
):
    batches, calls, txn = 6, [], KeySession.txn
    values = numbered(batches * writing.MAX_BATCH_KEYS)
    later = dict.fromkeys(list(values)[::20], b"later")
    with running_etcd(tmp_path / "etcd", line=line) as etcd, connect(etcd) as keys:
        keys.put(values)
        keys.take_snapshot()
        keys.delete_all()
        operation = keys.request_restore()
        keys.put(later | {"0001": values["0001"]})
        limit_panel_to_prefix(keys)
        monkeypatch.setattr(KeySession, "txn", lambda *a: calls.append(1) or txn(*a))

        done = keys.finish(operation)

        etcd.etcdctl("auth", "disable")
        assert keys.values() == values | later
        assert {kv.version for kv in keys.stored().values()} == {1}
    skipped = ", ".join(keys.prefix + name for name in list(later)[:20])
    assert done.explanation == (
        "Restored 729 keys. Skipped 39 keys (written after the comparison): "
        f"{skipped}, …."
    )
    assert len(calls) == 2 * batches + 1


@pytest.mark.guarantee
def test_a_write_after_the_read_of_a_batch_is_kept(keys, monkeypatch):
    keys.put(numbered(5))
    keys.take_snapshot()
    keys.delete_all()
    operation = keys.request_restore()
    keys.put({"0000": b"later"})
    read_current = RevisionKeys.read_current

    def read_and_write(self, wanted):
        found = read_current(self, wanted)
        keys.put({"0003": b"later"})
        return found

    monkeypatch.setattr(RevisionKeys, "read_current", read_and_write)
    assert keys.finish(operation).explanation.startswith("Restored 3 keys. Skipped 2")
    assert keys.values() == numbered(5) | {"0000": b"later", "0003": b"later"}


def test_conflicts_in_a_cluster_that_allows_few_operations(connect, tmp_path):
    with (
        running_etcd(tmp_path / "etcd", flags=["--max-txn-ops=40"]) as etcd,
        connect(etcd) as keys,
    ):
        for name, value in numbered(200).items():
            keys.put({name: value})
        keys.take_snapshot()
        keys.delete_all()
        operation = keys.request_restore()
        keys.put(later := dict.fromkeys(("0127", "0199"), b"later"))
        assert keys.finish(operation).explanation.startswith("Restored 198 keys.")
        assert keys.values() == numbered(200) | later


@pytest.mark.guarantee
@pytest.mark.parametrize("fault", ["lost answer", "stopped worker", "lost progress"])
def test_interrupted_restore_writes_each_key_once(keys, monkeypatch, fault):
    keys.put(numbered(300))
    keys.take_snapshot()
    keys.delete_all()
    operation = keys.request_restore()
    monkeypatch.setattr(snapshot_keys, "_MAX_BATCH_KEYS", 50)
    writes = []

    def interrupt():
        writes.append(True)
        if len(writes) == 2 and fault == "lost answer":
            raise Unavailable(say("No answer."), code="write_unconfirmed")

    after_each_write(monkeypatch, interrupt)
    if fault != "lost answer":
        with monkeypatch.context() as patch:
            patch.setattr(shutdown, "is_stop_requested", lambda: len(writes) >= 2)
            dispatch.advance_operation(operation.pk)
        assert len(keys.values()) == 100
    if fault == "lost progress":  # as when the worker is killed before it stores any
        StepRecord.objects.update(progress={})
    assert keys.finish(operation).explanation == "Restored 300 keys."
    assert keys.values() == numbered(300)
    assert {kv.version for kv in keys.stored().values()} == {1}


def lose_second_while_third_is_written(monkeypatch, keys):
    """Fail the transaction from key 128 on, once a later one has been written."""
    put_all, is_written = RevisionKeys.put_all, threading.Event()

    def put_or_fail(self, puts):
        if puts[0].key == keys.key("0128"):
            assert is_written.wait(60)
            raise Unavailable(say("No quorum."), code="no_quorum")
        result = put_all(self, puts)
        if puts[0].key == keys.key("0256"):
            is_written.set()
        return result

    monkeypatch.setattr(RevisionKeys, "put_all", put_or_fail)
    monkeypatch.setattr(restore_step, "MAX_OUTAGE_SECONDS", 0)


@pytest.mark.guarantee
def test_transactions_in_flight_are_counted_and_a_gap_is_filled(keys, monkeypatch):
    keys.put(numbered(600))
    keys.take_snapshot()
    keys.delete_all()
    compared = keys.compare()
    with monkeypatch.context() as patch:
        lose_second_while_third_is_written(patch, keys)
        failed = keys.restore(compared)
    written = keys.values()
    assert ("0128" in written, "0256" in written) == (False, True)
    assert failed.explanation.endswith(f"Restored {len(written)} keys.")

    # The same request without progress, as after a worker that was killed then.
    keys.put({"0130": b"later", "0260": b"later"})
    assert keys.restore(compared).explanation == (
        "Restored 598 keys. Skipped 2 keys (written after the comparison): "
        f"{keys.prefix}0130, {keys.prefix}0260."
    )
    stored = keys.stored()
    assert keys.values() == numbered(600) | {"0130": b"later", "0260": b"later"}
    assert [name for name, kv in stored.items() if kv.version > 1] == ["0260"]


def test_keys_that_etcd_writes_as_it_reports_a_full_quota_are_counted(
    keys, monkeypatch
):
    keys.put(numbered(600))
    keys.take_snapshot()
    keys.delete_all()
    put_all = RevisionKeys.put_all

    def fill_quota(self, puts):
        result = put_all(self, puts) if puts[0].key <= keys.key("0256") else None
        if puts[0].key > keys.key("0000"):
            raise quota_error()
        return result

    monkeypatch.setattr(RevisionKeys, "put_all", fill_quota)
    done = keys.restore()
    assert (done.error_code, len(keys.values())) == ("quota_exceeded", 384)
    assert done.explanation.endswith("Restored 384 keys.")


def test_progress_counts_the_keys_of_the_snapshot(keys, monkeypatch):
    keys.put(numbered(5))
    keys.take_snapshot()
    keys.delete("0001", "0004")
    reported = []
    monkeypatch.setattr(snapshot_keys, "_MAX_BATCH_KEYS", 2)
    monkeypatch.setattr(
        StepRunner, "_set_progress", lambda *args: reported.append(args[-1])
    )
    keys.restore()
    pairs = [(each["current"], each["total"]) for each in reported]
    assert pairs == [(2, 5), (4, 5), (5, 5)]


def test_restore_that_ends_in_an_outage_counts_the_written_keys(keys, monkeypatch):
    keys.put(numbered(200))
    keys.take_snapshot()
    keys.delete_all()

    def fail(*_):
        raise Unavailable(say("No quorum."), code="no_quorum")

    monkeypatch.setattr(restore_step, "MAX_OUTAGE_SECONDS", 0)
    after_each_write(
        monkeypatch, lambda: monkeypatch.setattr(RevisionKeys, "put_all", fail)
    )
    done = keys.restore()
    assert done.error_code == "no_quorum"
    assert done.explanation.endswith(f"Restored {len(keys.values())} keys.")


@pytest.mark.guarantee
def test_outdated_comparison_changes_nothing(keys):
    keys.put({"a": b"1"})
    keys.take_snapshot()
    keys.delete("a")
    compared = keys.compare()
    restored_since = keys.restore(replace(compared, cluster_id="1"))
    keys.put({"b": b"1"})
    keys.client.compact(compared.revision + 1)
    for done in (restored_since, keys.restore(compared)):
        assert (done.state, done.error_code) == ("failed", "comparison_outdated")
    assert keys.values() == {"b": b"1"}


@pytest.mark.guarantee
def test_restore_stops_at_a_compaction_and_says_how_to_finish(keys, monkeypatch):
    keys.put(numbered(300))
    keys.take_snapshot()
    keys.delete_all()
    keys.put({"0299": b"changed"})
    operation = keys.request_restore(changed=True)
    keys.delete("0299")
    monkeypatch.setattr(snapshot_keys, "_MAX_BATCH_KEYS", 50)

    def compact():
        keys.client.compact(keys.client.put("elsewhere", "").header.revision)

    with monkeypatch.context() as patch:
        after_each_write(patch, compact)
        done = keys.finish(operation)
    assert (done.error_code, done.can_retry) == ("comparison_outdated", False)
    assert done.explanation.endswith(f"Restored {len(keys.values())} keys.")
    assert "0299" not in keys.values()
    assert "compare again and start a new restore" in done.advice
    assert keys.restore().state == "succeeded"
    assert keys.values() == numbered(300)


def test_keys_keep_a_lease_that_exists_and_are_skipped_if_it_expired(keys):
    kept, expired = keys.client.lease(3600), keys.client.lease(3600)
    keys.put({"kept": b"1"}, kept.id)
    keys.put({"lock": b"1"}, expired.id)
    keys.take_snapshot()
    expired.revoke()
    keys.delete("kept")
    selection = KeySelection(prefix=keys.prefix)
    preview = preview_key_restore(ACTOR, "prod", keys.snapshot.pk, selection)
    assert (preview.restored, preview.lease_expired) == (1, 1)
    assert f"(lease expired): {keys.prefix}lock." in keys.restore().explanation
    assert keys.values() == {"kept": b"1"}
    assert keys.restore(without_lease=True).explanation == "Restored 1 key."
    leases = {name: kv.lease for name, kv in keys.stored().items()}
    assert leases == {"kept": kept.id, "lock": 0}


@pytest.mark.guarantee
def test_damaged_snapshot_is_neither_compared_nor_restored(keys):
    keys.put({"a": b"intact-value"})
    keys.take_snapshot()
    keys.delete("a")
    compared = keys.compare()
    key_comparison._indexes.clear()
    path = wiring.get_snapshot_catalog().folder.data(keys.snapshot.key)
    path.write_bytes(path.read_bytes().replace(b"intact-value", b"broken-value"))
    for _attempt in range(2):
        with pytest.raises(ConflictError) as raised:
            keys.compare()
        assert raised.value.code == "snapshot_damaged"
        assert "No destination has an intact copy" in str(raised.value.advice)
    with pytest.raises(SpecError, match="No intact file"):
        keys.restore(compared)
    assert keys.values() == {}
    gc.collect()  # psycopg warns of a connection that a read has left open


@pytest.mark.guarantee
def test_external_cluster_is_written_only_while_that_is_allowed(keys, monkeypatch):
    keys.put(numbered(200))
    keys.take_snapshot()
    keys.delete_all()
    after_each_write(monkeypatch, lambda: keys.allow_writes(is_allowed=False))
    done = keys.restore()
    assert done.error_code == "key_writes_not_allowed"
    assert len(keys.values()) == writing.MAX_BATCH_KEYS
    assert done.explanation.endswith("Restored 128 keys.")
    assert keys.compare().counts.missing == 72
    with pytest.raises(ConflictError) as raised:
        keys.request_restore()
    assert raised.value.code == "key_writes_not_allowed"


def test_encrypted_snapshot_at_a_destination_is_downloaded(keys, tmp_path_factory):
    where = DestinationAddress(address=str(tmp_path_factory.mktemp("nas")))
    secrets = DestinationSecrets(passphrase="a long passphrase")
    actions.add_destination(
        ACTOR, destination_request(name="nas", where=where, secrets=secrets)
    )
    keys.put({"a": b"1"})
    keys.take_snapshot()
    sync_destinations()
    catalog = wiring.get_snapshot_catalog()
    catalog.folder.remove(keys.snapshot.key)
    catalog.index()
    keys.delete("a")
    for failure, code in (("x", "snapshot_away"), ("", "snapshot_downloading")):
        Destination.objects.update(code=failure)
        with (
            patch.object(downloads, "_ROUNDS", 0),
            pytest.raises(ConflictError) as raised,
        ):
            keys.compare()
        assert raised.value.code == code
    with patch.object(
        downloads, "enqueue_destination_sync", lambda _: sync_destinations()
    ):
        assert keys.restore().explanation == "Restored 1 key."


def test_large_values_in_a_cluster_with_lower_limits(keys, connect, tmp_path):
    """The snapshot comes from another cluster, with etcd's default limits."""
    large = {"large1": os.urandom(1_500_000), "large2": os.urandom(1_500_000)}
    keys.put(large)
    keys.put(numbered(20) | {"medium": bytes(400_000)})
    keys.take_snapshot()
    keys.delete_all()
    assert keys.restore().explanation == "Restored 23 keys."
    assert large.items() <= keys.values().items()
    keys.delete_all()

    keys.cluster.delete()
    flags = ["--max-txn-ops=4", "--max-request-bytes=500000"]
    with (
        running_etcd(tmp_path / "etcd", line="3.4", flags=flags) as other,
        connect(other) as target,
    ):
        target.prefix, target.snapshot = keys.prefix, keys.snapshot
        with pytest.raises(SpecError) as raised:
            target.restore()
        assert (
            "Skipped 2 keys (larger than"
            in target.restore(accept=[raised.value.code]).explanation
        )
        assert target.values() == numbered(20) | {"medium": bytes(400_000)}


def test_full_quota_with_tls_and_a_password(connect, tmp_path):
    flags = ["--quota-backend-bytes=1000000"]
    with running_etcd(tmp_path / "etcd", line="3.5", tls=True, flags=flags) as etcd:
        etcd.enable_auth()
        with connect(etcd) as keys:
            for name in "ab":
                etcd.etcdctl("put", keys.prefix + name, "x" * 100_000)
            keys.take_snapshot()
            etcd.etcdctl("del", keys.prefix, "--prefix")
            assert keys.restore(keys=(keys.prefix + "a",)).state == "succeeded"
            while not etcd._run("put", "filler", "x" * 100_000).returncode:
                pass
            done = keys.restore()
            assert (done.state, done.error_code) == ("failed", "quota_exceeded")
            assert "fix-space" in done.advice
            assert states(keys, keys.compare()) == {"b": "missing"}
