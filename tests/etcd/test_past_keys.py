"""Deletes and earlier counts in the history of each release of etcd."""

import pytest

from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace import past_keys
from tests.etcd import test_keyspace
from tests.etcd.test_keyspace import call, connect, put

pytestmark = pytest.mark.real

etcd = test_keyspace.etcd


def write(session, **request):
    return session.txn(etcdrpc.TxnRequest(success=[request])).header.revision


def deletes(etcd, prefix):
    found = call(etcd, past_keys.find_deletes, prefix, 9)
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
