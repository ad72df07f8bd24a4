"""The application: a writer and a watcher that stay attached through every step."""

import itertools
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from clusters.etcd.compat import etcdrpc, grpc
from tests.sequences.etcd import WRITES, Connection, Endpoint, prefix_range
from tests.sequences.key_model import KeyModel, Keys, Write

PAUSE = 0.1
# A client switches to the next member after this long without a response.
SECONDS = 3.0


class Client:
    """A thread that works with one member, and with the next after an error."""

    def __init__(self, endpoints: Callable[[], list[Endpoint]]) -> None:
        self.error = ""
        self._endpoints = endpoints
        self._turns = itertools.count()
        self._connection: Connection | None = None
        self._stop = threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        thread = threading.Thread(target=self._loop, daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            thread.join()
            self._disconnect()

    def work(self) -> object:
        raise NotImplementedError

    def _loop(self) -> None:
        while not self._stop.wait(PAUSE):
            self.work()

    def _connect(self) -> Connection:
        if self._connection is None:
            endpoints = self._endpoints()
            endpoint = endpoints[next(self._turns) % len(endpoints)]
            self._connection = Connection(endpoint, SECONDS)
        return self._connection

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None


class Writer(Client):
    """Puts new keys, one at a time, and records each acknowledgement."""

    def __init__(
        self, endpoints: Callable[[], list[Endpoint]], known_keys: KeyModel
    ) -> None:
        super().__init__(endpoints)
        self.paused = threading.RLock()
        self._known_keys = known_keys
        self._numbers = itertools.count(1)

    @property
    def is_out_of_space(self) -> bool:
        return "database space exceeded" in self.error

    def work(self) -> bool:
        return self.put(WRITES, b"1")

    def put(self, prefix: str, value: bytes) -> bool:
        """Write a new key and return whether it was acknowledged."""
        with self.paused:
            key = f"{prefix}{next(self._numbers):07}"
            try:
                connection = self._connect()
                self._known_keys.unanswered.add(key)
                header = connection.put(key, value)
            except grpc.RpcError as error:
                self.error = error.details()
                if not self.is_out_of_space:
                    self._disconnect()
                return False
            self.error = ""
            self._known_keys.acknowledge(Write(key, header.revision, header.cluster_id))
            return True


class Watcher(Client):
    """Caches the writer's keys as a Kubernetes informer does.

    It lists once, resumes its watch after each lost connection, and lists again only
    when etcd reports the revision as compacted. A missed event stays in the cache.
    """

    def __init__(self, endpoints: Callable[[], list[Endpoint]]) -> None:
        super().__init__(endpoints)
        self.cache: Keys = {}
        self.revision = 0
        self._must_list = True

    def restart(self) -> None:
        """List again, as a user's restarted client would after a revision reset."""
        self._must_list = True

    def work(self) -> None:
        try:
            connection = self._connect()
            if self._must_list:
                self._list(connection)
            self._watch(connection)
        except grpc.RpcError as error:
            self.error = error.details()
        self._disconnect()

    def _list(self, connection: Connection) -> None:
        self._must_list = False  # first, so that a concurrent restart is not lost
        try:
            found = connection.read(WRITES)
        except grpc.RpcError:
            self._must_list = True
            raise
        self.cache, self.revision = found.keys, found.revision

    def _watch(self, connection: Connection) -> None:
        start = self.revision + 1
        create = etcdrpc.WatchCreateRequest(
            **prefix_range(WRITES), start_revision=start
        )
        requests = iter([etcdrpc.WatchRequest(create_request=create)])
        stub = etcdrpc.WatchStub(connection.channel)
        for answer in stub.Watch(requests, **connection.options):
            if answer.compact_revision:
                self._must_list = True
            if answer.canceled or self._must_list:
                return
            for event in answer.events:
                self.revision = event.kv.mod_revision
                if event.type == event.DELETE:
                    self.cache.pop(event.kv.key.decode(), None)
                else:
                    self.cache[event.kv.key.decode()] = self.revision
