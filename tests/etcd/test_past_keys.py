"""Deletes and earlier counts in the history of each release of etcd."""

from types import SimpleNamespace

import pytest

from clusters.core.keyspace.results import PastDelete
from clusters.core.keyspace.revisions import Revisions
from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace import past_keys, past_values
from tests.etcd import test_keyspace
from tests.etcd.test_keyspace import call, connect, put

pytestmark = pytest.mark.real

etcd = test_keyspace.etcd


def write(session, **request):
    return session.txn(etcdrpc.TxnRequest(success=[request])).header.revision


def deletes(etcd, prefix, **bounds):
    found = call(etcd, past_keys.find_deletes, prefix, 9, **bounds)
    return [(one.before, one.keys) for one in found.deletes]


def test_deletes_are_found_behind_other_writes_until_a_compaction(etcd):
    put(etcd, {b"/a/%03d" % n: b"" for n in range(300)})
    with connect(etcd) as session:
        for _ in range(30):
            write(session, request_put={"key": b"/b"})
        first = write(session, request_put={"key": b"/a/000", "value": b"edited"})
        for number in range(50):
            write(session, request_delete_range={"key": b"/a/%03d" % number})
        second = write(session, request_put={"key": b"/a/new"})
        write(session, request_delete_range={"key": b"/a/", "range_end": b"/a0"})
        for number in range(200):
            write(session, request_put={"key": b"/b/%d" % number})
    put(etcd, {b"/a/new": b"", b"/a/later": b""})
    assert deletes(etcd, b"/a/") == [(second, 251), (first, 50)]
    assert deletes(etcd, b"/b") == []

    def count(revision, **how):
        return call(etcd, past_keys.count_past_keys, b"/a/", revision, **how)

    assert count(second, with_current=False) == 251
    assert count(second, with_current=True) == 252
    etcd.etcdctl("compact", str(second), "--physical")
    assert deletes(etcd, b"/a/") == [(second, 251)]
    assert count(first, with_current=True) is None


def delete_each(etcd, keys, others_after):
    """Delete key by key, with three other writes after every few."""
    with connect(etcd) as session:
        for number, key in enumerate(keys, 1):
            last = write(session, request_delete_range={"key": key})
            for _ in range(0 if number % others_after else 3):
                write(session, request_put={"key": b"/other"})
    return last


@pytest.mark.parametrize("others_after", [1, 10])
def test_a_loop_is_one_delete_despite_other_writes(etcd, others_after):
    keys = [b"/loop%d./%d" % (others_after, number) for number in range(100)]
    before = put(etcd, dict.fromkeys(keys, b""))
    last = delete_each(etcd, keys, others_after)

    found = call(etcd, past_keys.find_deletes, keys[0][:-1], 1)

    assert found.deletes == (PastDelete(before=before, last=last, keys=100),)
    assert found.is_complete


def test_single_deletes_stay_apart_and_can_be_chosen_by_revision(etcd):
    keys = [b"/apart/1", b"/apart/2"]
    first = put(etcd, dict.fromkeys(keys, b""))
    second = delete_each(etcd, keys, 1) - 1

    assert deletes(etcd, b"/apart/") == [(second, 1), (first, 1)]
    assert deletes(etcd, b"/apart/", after=second) == [(second, 1)]
    assert deletes(etcd, b"/apart/", until=second) == [(first, 1)]


@pytest.mark.parametrize("listed", [0, 5_000], ids=["watched", "listed"])
def test_the_end_of_a_lease_is_not_the_last_delete(etcd, monkeypatch, listed):
    monkeypatch.setattr(past_keys, "_MAX_LISTED_KEYS", listed or 1)
    prefix = b"/lease%d./" % listed
    with connect(etcd) as session:
        lease = session.grant_lease(60)
        put(etcd, {prefix + b"leased": b""}, lease)
        before = put(etcd, {prefix + b"%d" % n: b"" for n in range(101)})
        wanted = {"key": prefix + b"1", "range_end": prefix + b":"}
        write(session, request_delete_range=wanted)
        session.revoke_lease(lease)

    found = call(etcd, past_keys.find_deletes, prefix, 1)

    assert [(one.before, one.keys) for one in found.deletes] == [(before, 100)]
    assert [one.last for one in found.lease_ends] == [before + 2]


def test_slow_counts_take_longer_steps_and_keep_the_deadline(etcd, monkeypatch):
    clock, count = SimpleNamespace(now=0.0, each=0.06), past_keys._count

    def count_slowly(*arguments):
        clock.now += clock.each
        return count(*arguments)

    monkeypatch.setattr(past_keys, "time", SimpleNamespace(monotonic=lambda: clock.now))
    monkeypatch.setattr(past_keys, "_count", count_slowly)
    # The keys are created just before, so no long step sees the count fall.
    before = put(etcd, {b"/slow/%d" % n: b"" for n in range(50)})
    with connect(etcd) as session:
        write(
            session, request_delete_range={"key": b"/slow/1", "range_end": b"/slow/2"}
        )
        for _ in range(300):
            write(session, request_put={"key": b"/other"})

    found = call(etcd, past_keys.find_deletes, b"/slow/", 1)
    assert ([one.before for one in found.deletes], found.is_complete) == (
        [before],
        True,
    )
    assert not call(etcd, past_keys.find_deletes, b"/none/", 1).is_complete

    clock.now, clock.each = 0.0, 0.5
    found = call(etcd, past_keys.find_deletes, b"/slow/", 1)
    assert (found.deletes, found.is_complete, clock.now) == ((), False, 2.5)


@pytest.mark.parametrize("listed", [0, 20_000], ids=["watched", "listed"])
def test_chosen_deletes_yield_their_keys_with_the_last_values(
    etcd, monkeypatch, listed
):
    monkeypatch.setattr(past_values, "_MAX_LISTED_KEYS", listed)
    if not listed:
        monkeypatch.setattr(past_values, "iter_removed", None)
    prefix = b"/chosen%d./" % listed
    a, b, c = keys = [prefix + name for name in (b"a", b"b", b"c")]
    put(etcd, dict.fromkeys(keys, b"old"))
    with connect(etcd) as session:
        first = write(session, request_delete_range={"key": a})
        write(session, request_delete_range={"key": b})
        write(session, request_put={"key": c, "value": b"new"})
        last = write(session, request_delete_range={"key": c})
    with connect(etcd) as session:
        chosen = Revisions.parse(f"{first},{last}")
        batches = past_values.iter_deleted(session, prefix, chosen)
        found = [(kv.key, kv.value) for kvs in batches for kv in kvs]
    assert found == [(a, b"old"), (c, b"new")]
