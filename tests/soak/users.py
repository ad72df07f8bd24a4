"""Simulated users, each running one scenario after another."""

import random
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from tests.soak.client import RETRY_SECONDS, Client
from tests.soak.etcd_keys import put
from tests.soak.foreign_resources import CONFLICTING_NAMES
from tests.soak.records import Record, Submission
from tests.support.plain import PLAIN

# Range of a long-lived cluster's lifetime; some survive several kills.
LIFETIME_SECONDS = (15.0, 60.0)
BATCH = 3


@dataclass
class LiveCluster:
    """Cluster that has formed, holds a key and has no delete request yet."""

    name: str
    size: int
    endpoints: list[str]
    kills: int = 0
    whole: bool = True


@dataclass
class LiveClusters:
    """Registry of live clusters, for the fault injector and the final checks."""

    lock: threading.Lock = field(default_factory=threading.Lock)
    standing: dict[str, LiveCluster] = field(default_factory=dict)

    def add(self, cluster: LiveCluster) -> None:
        with self.lock:
            self.standing[cluster.name] = cluster

    def remove(self, name: str) -> None:
        with self.lock:
            self.standing.pop(name, None)

    def victims(self, max_kills: int) -> list[LiveCluster]:
        with self.lock:
            found = list(self.standing.values())
        return [each for each in found if each.whole and each.kills < max_kills]


class SimulatedUser(threading.Thread):
    """Thread that runs scenarios until the soak ends, finishing the current one."""

    def __init__(
        self,
        client: Client,
        live_clusters: LiveClusters,
        rng: random.Random,
        address: str,
    ) -> None:
        super().__init__(daemon=True)
        self.client = client
        self.live_clusters = live_clusters
        self.rng = rng
        self.address = address
        self.stop = client.stop
        self.record: Record = client.record

    def run(self) -> None:
        scenarios, weights = zip(*self.scenarios().items(), strict=True)
        while not self.stop.is_set():
            scenario = self.rng.choices(scenarios, weights)[0]
            try:
                scenario()
            except Exception as error:  # noqa: BLE001 (reported with the other faults)
                self.client.wrong(f"{scenario.__name__}: {error!r}")

    def scenarios(self) -> dict[Callable[[], object], int]:
        return {
            self.create_and_delete: 6,
            self.create_and_delete_batch: 3,
            self.cancel_and_retry: 3,
            self.delete_during_create: 4,
            self.submit_twice: 2,
            self.create_with_taken_name: 2,
        }

    # Requests

    def body(self, name: str, size: int = 1) -> dict[str, Any]:
        return {
            **PLAIN,
            "name": name,
            "size": size,
            "bootstrap": "static",
            "hosts": ["local"],
            "bind_address": self.address,
        }

    def create(self, name: str, size: int = 1) -> str | None:
        body = self.body(name, size)
        return self.client.submit("create", name, "/clusters/", body)

    def delete(self, name: str) -> str | None:
        self.live_clusters.remove(name)
        path = f"/clusters/{name}/?confirm={name}&snapshot=false"
        return self.client.submit("delete", name, path)

    def gone(self, name: str) -> None:
        """Delete the cluster, whatever its state, and wait for the result."""
        if not self.stop.is_set() and self.client.exists(name):
            self.client.state(self.delete(name))

    def moment(self, most: float) -> None:
        time.sleep(self.rng.uniform(0, most))

    # Scenarios

    def create_and_delete(self) -> None:
        name = self.record.name("short")
        self.client.state(self.create(name, self.rng.choice((1, 1, 1, 1, 1, 3))))
        self.gone(name)

    def create_and_delete_batch(self) -> None:
        names = [self.record.name("batch") for _ in range(BATCH)]
        for operation in [self.create(name) for name in names]:
            self.client.state(operation)
        if not self.stop.is_set():
            for operation in [self.delete(name) for name in names]:
                self.client.state(operation)

    def cancel_and_retry(self) -> None:
        name = self.record.name("mind")
        operation = self.create(name, self.rng.choice((1, 1, 3)))
        self.moment(1.2)
        if operation is None:
            return
        self.client.submit("cancel", name, f"/operations/{operation}/cancel/")
        if self.client.state(operation) == "cancelled" and self.rng.random() < 0.6:
            path = f"/operations/{operation}/retry/"
            self.client.state(self.client.submit("retry", name, path))
        self.gone(name)

    def delete_during_create(self) -> None:
        name = self.record.name("haste")
        operation = self.create(name)
        self.moment(1.0)
        self.client.state(self.delete(name))
        self.client.state(operation)

    def submit_twice(self) -> None:
        """Send each request twice concurrently, and the create once more later."""
        name = self.record.name("twice")
        change_request = self.client.submission("create", name)
        self.together(change_request, "/clusters/", self.body(name))
        operation = next(iter(change_request.operations), None)
        self.client.state(operation)
        self.client.send(change_request, "/clusters/", self.body(name))
        if not self.stop.is_set():
            deletion = self.client.submission("delete", name)
            self.together(
                deletion, f"/clusters/{name}/?confirm={name}&snapshot=false", None
            )
            self.client.state(next(iter(deletion.operations), None))

    def together(self, change_request: Submission, path: str, body: Any) -> None:
        threads = [
            threading.Thread(target=self.client.send, args=(change_request, path, body))
            for _ in range(2)
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def create_with_taken_name(self) -> None:
        """Request a name that collides with a foreign folder, which must stay
        intact.
        """
        self.client.state(self.create(self.rng.choice(CONFLICTING_NAMES)))


class LongLivedClusterUser(SimulatedUser):
    """User who creates clusters that hold a key and live for a while."""

    def scenarios(self) -> dict[Callable[[], object], int]:
        return {self.keep_cluster: 1}

    def keep_cluster(self) -> None:
        size = self.rng.choice((1, 1, 3))
        name = self.record.name("stands")
        if self.client.state(self.create(name, size)) != "succeeded":
            return
        endpoints = self.client.ask("GET", f"/clusters/{name}/")[1].get("endpoints")
        if not endpoints or not self.written(endpoints[0], name):
            return
        self.live_clusters.add(LiveCluster(name, size, endpoints))
        if not self.stop.wait(self.rng.uniform(*LIFETIME_SECONDS)):
            self.gone(name)

    def written(self, endpoint: str, name: str) -> bool:
        end = time.monotonic() + RETRY_SECONDS
        while not put(endpoint, "soak", name):
            if time.monotonic() > end:
                self.client.wrong(f"{name} took no key though its create succeeded")
                return False
            time.sleep(0.1)
        return True
