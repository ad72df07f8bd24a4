"""Fixtures for restoring keys: one real etcd, and a worker's live reads in a thread."""

import json
import uuid
from contextlib import contextmanager

import pytest
from celery import current_app

from clusters import actions
from clusters.actions.backups.key_comparison import compare_snapshot
from clusters.actions.backups.key_restore import restore_keys
from clusters.actions.keyspace import staging
from clusters.core.backups.key_comparison import ComparisonQuery
from clusters.core.backups.key_restore import KeySelection
from clusters.core.keyspace.encoding import prefix_range
from clusters.engine.backups import key_comparison
from clusters.etcd.compat import etcdrpc, open_client
from clusters.models import ExternalCluster, Snapshot
from tests.api.servers import Broker
from tests.engine.conftest import ACTOR
from tests.engine.external.rows import store_external
from tests.support.external.external_etcd import running_etcd
from tests.support.health.member_logs import running_worker, use_broker


class Keys:
    """The cluster `prod`, with a client of its own and a prefix for one test."""

    def __init__(self, etcd, finish):
        self.etcd, self.finish = etcd, finish
        self.prefix = f"/{uuid.uuid4().hex[:8]}/"
        port = int(etcd.urls[0].rpartition(":")[2])
        self.client = open_client("127.0.0.1", port, 60)
        self.cluster = store_external("prod", etcd.settings)
        self.allow_writes(is_allowed=True)
        self.snapshot = None

    def allow_writes(self, *, is_allowed):
        ExternalCluster.objects.update(allows_key_writes=is_allowed)

    def key(self, name):
        return self.prefix.encode() + (name.encode() if isinstance(name, str) else name)

    def put(self, values, lease=0):
        puts = [
            etcdrpc.PutRequest(key=self.key(name), value=value, lease=lease)
            for name, value in values.items()
        ]
        size = 128 if len(puts) > 128 else 1
        for start in range(0, len(puts), size):
            ops = [etcdrpc.RequestOp(request_put=p) for p in puts[start : start + size]]
            self.client.kvstub.Txn(etcdrpc.TxnRequest(success=ops))

    def delete(self, *names):
        for name in names:
            self.client.delete(self.key(name))

    def delete_all(self):
        self.client.delete_prefix(self.prefix)

    def stored(self):
        start, end = prefix_range(self.prefix.encode())
        found = self.client.kvstub.Range(etcdrpc.RangeRequest(key=start, range_end=end))
        return {kv.key[len(start) :].decode("latin-1"): kv for kv in found.kvs}

    def values(self):
        return {name: kv.value for name, kv in self.stored().items()}

    def take_snapshot(self):
        done = self.finish(actions.take_snapshot(ACTOR, "prod"))
        assert done.state == "succeeded", done
        self.snapshot = Snapshot.objects.all()[0]

    def compare(self, **query):
        wanted = ComparisonQuery(**{"prefix": self.prefix} | query)
        return compare_snapshot(ACTOR, "prod", self.snapshot.pk, wanted)

    def request_restore(self, compared=None, accept=(), **selection):
        compared = compared or self.compare()
        scope = {} if "keys" in selection else {"prefix": self.prefix}
        return restore_keys(
            ACTOR,
            "prod",
            self.snapshot.pk,
            KeySelection(**scope | selection),
            revision=compared.revision,
            cluster_id=compared.cluster_id,
            accept=accept,
        )

    def restore(self, compared=None, **selection):
        return self.finish(self.request_restore(compared, **selection))


def stage(content):
    content = json.dumps(content).encode() if isinstance(content, dict) else content
    with staging.receive_keys(ACTOR, "prod") as incoming:
        return incoming.stage([content])


@pytest.fixture(scope="module")
def broker():
    broker = Broker().start()
    with use_broker(broker.url):
        yield broker
    broker.stop()


@pytest.fixture(scope="module")
def etcd(tmp_path_factory):
    with running_etcd(tmp_path_factory.mktemp("etcd")) as running:
        yield running


@pytest.fixture
def connect(transactional_db, broker, finish, monkeypatch):
    """Return a context manager that makes an etcd the cluster `prod`."""
    # Celery would keep its connection to this module's broker for later tests.
    monkeypatch.setattr(current_app, "send_task", lambda *_, **__: None)

    @contextmanager
    def connected(etcd):
        keys = Keys(etcd, finish)
        with running_worker(broker), keys.client:
            yield keys
        key_comparison._indexes.clear()

    return connected


@pytest.fixture
def keys(connect, etcd):
    with connect(etcd) as connected:
        yield connected
