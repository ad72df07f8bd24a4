"""A client that writes continuously and fails over to the next member."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from clusters.etcd.compat import etcdrpc, grpc, open_client

# The pause between writes, and the timeout per member.
PAUSE = 0.02
ANSWER_SECONDS = 1.0


class ContinuousWriter:
    """A background writer that records acknowledged keys and the longest gap.

    `endpoints` may change while it runs, as the cluster's membership does.
    """

    def __init__(self, endpoints: list[str]) -> None:
        self.endpoints = endpoints
        self.kept: list[str] = []
        self.longest = 0.0

    @contextmanager
    def going_on(self) -> Iterator["ContinuousWriter"]:
        over = threading.Event()
        writer = threading.Thread(target=self._write, args=(over,))
        writer.start()
        try:
            yield self
        finally:
            over.set()
            writer.join()

    def missing(self, endpoint: str) -> set[str]:
        """Return the acknowledged keys that a member does not have."""
        host, _, port = endpoint.rpartition(":")
        client = open_client(host, int(port), 10.0)
        try:
            found = client.get_prefix("key-", keys_only=True)
            return set(self.kept) - {metadata.key.decode() for _, metadata in found}
        finally:
            client.close()

    def _write(self, over: threading.Event) -> None:
        number, last = 0, time.monotonic()
        while not over.wait(PAUSE):
            number += 1
            if self._put(f"key-{number}"):
                now = time.monotonic()
                self.longest, last = max(self.longest, now - last), now

    def _put(self, key: str) -> bool:
        """Return whether any member acknowledged the write."""
        for endpoint in tuple(self.endpoints):
            host, _, port = endpoint.rpartition(":")
            client = open_client(host, int(port), ANSWER_SECONDS)
            try:
                request = etcdrpc.PutRequest(key=key.encode(), value=b"1")
                client.kvstub.Put(request, timeout=ANSWER_SECONDS)
            except grpc.RpcError:
                continue
            finally:
                client.close()
            self.kept.append(key)
            return True
        return False
