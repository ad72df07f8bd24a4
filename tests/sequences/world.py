"""Sequence test state: one panel, one cluster with its clients, and the model."""

import itertools
import os
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from tests.sequences.clients import Watcher, Writer
from tests.sequences.etcd import (
    BULK,
    SOURCE,
    WRITES,
    Connection,
    Contents,
    Endpoint,
    Values,
    call,
)
from tests.sequences.failures import GuaranteeError
from tests.sequences.history_model import Branch
from tests.sequences.hosts import Processes
from tests.sequences.interruptions import Interrupter
from tests.sequences.key_model import KeyModel, Keys
from tests.sequences.loop_disk import LoopDisk
from tests.sequences.notation import Step
from tests.sequences.rest import OPERATION_SECONDS, Outcome, Rest
from tests.sequences.snapshots import Snapshot, Snapshots
from tests.sequences.source import Migration, Source
from tests.support.plain import PLAIN
from tests.support.tls.tls_clients import ClientFiles, issue
from tests.up.panels import until

MB = 1024**2
HEADROOM = 24 * MB
AWAY = "away"  # the member's machine is off or cut off
# TLS states. MIXED and ROTATING last from the first stage of a change to the second.
OFF, MIXED, ON, ROTATING = "off", "mixed", "on", "rotating"


class World:
    """State that steps act on; its plain attributes are the model used to select
    steps.
    """

    def __init__(self, rest: Rest, host: Processes, folder: Path, prefix: str) -> None:
        self.rest, self.host, self.folder = rest, host, folder
        self.names = (f"{prefix}-{number}" for number in itertools.count(1))
        self.name = next(self.names)
        self.number, self.step = 0, Step("create")
        self.outcome = Outcome("succeeded")  # of the step's last operation
        self.version = next(iter(host.releases))
        self.members: dict[str, str] = {}  # HOST:PORT by name
        self.member_hosts: dict[str, str] = {}
        self.next_endpoints: list[str] = []  # while the bind address changes
        self.down: dict[str, str] = {}  # "stopped", "frozen", "lost" or AWAY, by name
        self.quota = self.first_quota = 0
        self.is_full = False
        self.is_stopped = False  # as a whole, by the step `stop-cluster`
        self.has_authentication = False
        self.has_destination = self.has_key_copies = False
        self.tls = OFF
        self.files: ClientFiles | None = None  # the clients' certificate
        self.before_rotation: ClientFiles | None = None
        self.refused: ClientFiles | None = None  # revoked, or of a CA that was dropped
        self.branch = Branch(0)
        self.undo: Snapshot | None = None
        self.disk: LoopDisk | None = None  # of the home, if its power can be cut
        self.megabytes = 0  # of bulk data, which each source gets too
        self.source: Source | None = None
        self.migration: Migration | None = None
        # None unless the last restore other than an undo is a cut-over
        self.is_cut_over_undone: bool | None = None
        self.deferred: list[GuaranteeError] = []  # reported when the sequence ends
        self.known_keys = KeyModel()
        self.writer = Writer(self._client_endpoints, self.known_keys)
        self.watcher = Watcher(self._client_endpoints)
        self.snapshots = Snapshots(rest, folder, host.releases)

    def create(self, megabytes: int, *, tls: bool = False) -> None:
        self.megabytes = megabytes
        self.quota = self.first_quota = HEADROOM + megabytes * MB * 5 // 4
        body = {
            **PLAIN,
            **self.host.placement(),
            "name": self.name,
            "size": 3,
            "accept": self.host.warnings,
            "bootstrap": "static",
            "version": self.version,
            "options": {"quota_backend_bytes": self.quota},
        }
        body |= {"tls": True} if tls else {}
        self.rest.run("POST", "/clusters/", body).require_success()
        self.adopt(self.name)
        if tls:
            self.tls = ON
            self.issue_certificate()
        self.begin_branch("", {})
        self.write(4 * megabytes, BULK, os.urandom(MB // 4))

    def adopt(self, name: str) -> None:
        """Continue with a new cluster, under the strictest retention rule."""
        self.name, self.down, self.is_stopped = name, {}, False
        self.undo = self.migration = self.is_cut_over_undone = None
        rule = {"hours": 1, "hourly": 1, "daily": 0, "weekly": 0}
        path = self.path("snapshots/schedule/")
        self.rest.run("PATCH", path, rule).require_success()
        self.refresh()

    def begin_branch(self, origin: str, keys: Keys) -> None:
        """Note that the cluster now serves these keys, of the snapshot `origin`."""
        self.branch = Branch(self.read().cluster_id, origin, dict(keys))

    def note_recovery(self) -> None:
        """Note a recovery, before `begin_branch`. It keeps the data of a cut-over."""
        self.undo = None
        if self.migration and self.branch.cluster_id in self.migration.cluster_ids:
            self.migration.cluster_ids.add(self.read().cluster_id)

    def note_restore(self, parent: int, *, is_undo: bool = False) -> None:
        """Note what a restore of the data with this cluster ID does to the migration.

        It is switched while the cluster has the cut-over's data.
        """
        migration, was_undone = self.migration, self.is_cut_over_undone
        is_of_cut_over = is_undo and was_undone is not None
        self.is_cut_over_undone = not was_undone if is_of_cut_over else None
        if migration is None:
            return
        migration.is_target_restored = True
        migration.is_switched = parent in migration.cluster_ids
        if migration.is_switched:
            migration.cluster_ids.add(self.branch.cluster_id)

    def stop_source(self) -> None:
        if self.source:
            self.source.stop()
        self.source = None

    def issue_certificate(self) -> None:
        """Issue the certificate that the clients use from their next connection on."""
        self.files = issue(self.rest, self.name)

    def refresh(self) -> None:
        cluster = self.rest.get(self.path())
        self.version = cluster["version"]
        self.quota = int(cluster["options"]["quota_backend_bytes"])
        self.members = {row["name"]: row["endpoint"] for row in cluster["members"]}
        self.member_hosts = {row["name"]: row["host"] for row in cluster["members"]}

    def await_idle(self) -> None:
        """Wait for a background operation, such as the snapshot after a restore."""
        until(
            lambda: self.rest.get(self.path())["operation"],
            OPERATION_SECONDS,
            holds=lambda operation: not operation,
        )

    def is_recording(self) -> bool:
        return bool(self.rest.get(self.path("snapshots/schedule/"))["continuous"])

    def path(self, rest: str = "") -> str:
        return f"/clusters/{self.name}/{rest}"

    def member(self, position: str) -> str:
        """Return the member name at a 1-based position.

        Names depend on which member was the leader when the cluster last shrank.
        """
        return list(self.members)[int(position) - 1]

    def instance(self, member: str) -> str:
        return f"{self.name}-{member}"

    def endpoint(self, member: str) -> Endpoint:
        return Endpoint(self.members[member], self.files)

    def serving(self) -> dict[str, Endpoint]:
        up = ((name, at) for name, at in self.members.items() if name not in self.down)
        return {name: Endpoint(at, self.files) for name, at in up}

    def endpoints(self) -> list[Endpoint]:
        everyone = [Endpoint(at, self.files) for at in self.members.values()]
        return list(self.serving().values()) or everyone

    def _client_endpoints(self) -> list[Endpoint]:
        following = [Endpoint(at, self.files) for at in self.next_endpoints]
        return [*self.endpoints(), *following]

    def read(self) -> Contents:
        return call(self.endpoints()[0], Connection.read)

    def read_values(self) -> Values:
        """Return the cluster's keys that are, or compete with, those of a source."""
        return call(self.endpoints()[0], lambda etcd: etcd.read_values(SOURCE))

    def write(self, count: int, prefix: str = WRITES, value: bytes = b"1") -> None:
        for _ in range(count):
            until(
                lambda: self.writer.put(prefix, value),
                explain=lambda: f"the cluster accepts no writes: {self.writer.error}",
            )

    def acknowledged(self) -> Keys:
        with self.writer.paused:
            return self.known_keys.expected()

    def request(self, method: str, path: str, body: Any = None, **how: Any) -> Outcome:
        """Run the step's operation, with the step's interruption."""
        if self.step.interruption:
            how.setdefault("on_progress", Interrupter(self))
        self.outcome = self.rest.run(method, path, body, **how)
        return self.outcome

    def change(
        self, action: str, body: Any = None, may_fail: Iterable[str] = ()
    ) -> bool:
        """POST an action to the cluster and return whether it succeeded."""
        return self.expect(self.request("POST", self.path(action), body), may_fail)

    def change_accepting(self, action: str, body: dict[str, Any]) -> None:
        """POST an action, and repeat it with its warnings accepted if it has any."""
        outcome = self.request("POST", self.path(action), body)
        if outcome.warnings:
            accept = [*body.get("accept", ()), *outcome.warnings]
            outcome = self.request("POST", self.path(action), body | {"accept": accept})
        outcome.require_success()

    def expect(self, outcome: Outcome, may_fail: Iterable[str] = ()) -> bool:
        """Require success, one of these codes, or the cancel that the step sent."""
        is_cancelled = (self.step.interruption, outcome.state) == (
            "cancel",
            "cancelled",
        )
        if not is_cancelled and outcome.code not in may_fail:
            outcome.require_success()
        return outcome.succeeded

    def record_snapshot(self, *, is_manual: bool = False) -> Snapshot | None:
        """Read the snapshot that this step made, and track it from now on."""
        rows = self.snapshots.new_rows()
        if not rows:
            return None
        contents = self.snapshots.read(rows[0])
        snapshot = Snapshot(rows[0], contents, is_manual, self.is_full)
        self.snapshots.by_step[self.number] = snapshot
        return snapshot

    def require_snapshot(self, keys: Keys, *, is_manual: bool = False) -> Snapshot:
        """Require that the successful step made a snapshot with these keys; return
        it.
        """
        guarantee = 5 if is_manual else 4
        snapshot = self.record_snapshot(is_manual=is_manual)
        if snapshot is None:
            raise GuaranteeError(guarantee, "it succeeded, but there is no snapshot")
        snapshot.require(keys, guarantee)
        return snapshot
