"""Kills and freezes processes of the panel, and members, at random moments.

Workers are struck one strike at a time, and not while an operation was interrupted
twice at one step: the third time is `poison`, which is for a person, and is tested
elsewhere. Members are killed twice in their life at most, and not again before they
serve and their repair has ended, for the panel stops repairing what does not stay
whole.
"""

import contextlib
import os
import random
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from tests.scenarios.panels import find_member_processes
from tests.soak.ground import LEASE_SECONDS, SoakEnvironment, children, kill_group
from tests.soak.keys import get
from tests.soak.people import LiveCluster, LiveClusters
from tests.soak.records import Injection, Record
from tests.soak.watcher import member_process
from tests.up.panels import NEVER

WEIGHTS = {
    "pool child": 9,
    "member": 6,
    "worker group": 2,
    "frozen child": 2,
    "web": 2,
    "broker": 2,
    "beat": 1,
}
WORKERS = ("pool child", "worker group", "frozen child")
PAUSE = (0.2, 3.0)
# Who dies again within a minute is started later and later, up to ten seconds.
MIN_KILL_INTERVAL = 65.0
MAX_CRASHES = 2
MAX_KILLS_PER_CLUSTER = 2
RECOVERY_TIMEOUT = 90.0


class FaultInjector(threading.Thread):
    """Strikes until told to stop; then ends what it began: it thaws the frozen."""

    def __init__(
        self,
        ground: SoakEnvironment,
        record: Record,
        town: LiveClusters,
        dice: random.Random,
    ) -> None:
        super().__init__(daemon=True)
        self.environment, self.record, self.live_clusters, self.rng = (
            ground,
            record,
            town,
            dice,
        )
        self.stop = threading.Event()
        self.watchers = ThreadPoolExecutor(max_workers=16)
        self.pending: dict[str, Future[None]] = {}
        self.last: dict[str, float] = {}

    def run(self) -> None:
        while not self.stop.wait(self.rng.uniform(*PAUSE)):
            try:
                self.inject()
            except Exception as error:  # noqa: BLE001 (told with the other faults)
                self.record.live_violations.append(("vandal", repr(error)))
        self.watchers.shutdown(wait=True)

    def inject(self) -> None:
        held = self.environment.inside.ask("active")
        targets = [target for target in WEIGHTS if self.may(target, held)]
        if not targets:
            return
        weights = [WEIGHTS[target] for target in targets]
        target = self.rng.choices(targets, weights)[0]
        how = {
            "pool child": self.kill_child,
            "frozen child": self.freeze_child,
            "worker group": self.kill_group,
            "member": self.kill_member,
        }
        self.last[target] = time.monotonic()
        how.get(target, self.kill_service)(target, held)

    def may(self, target: str, held: list[Any]) -> bool:
        if target in WORKERS:
            hurt = any(self.is_pending(worker) for worker in WORKERS)
            tired = any(row["crashes"] >= MAX_CRASHES for row in held)
            if hurt or tired:
                return False
        if target == "frozen child":
            return any(row["pid"] for row in held)
        if target == "member":
            return bool(self.victims(held))
        if target == "pool child":
            return bool(self.environment.pool())
        since = time.monotonic() - self.last.get(target, float("-inf"))
        return since > MIN_KILL_INTERVAL and not self.is_pending(target)

    def victims(self, held: list[Any]) -> list[LiveCluster]:
        """A member that ends while its repair waits for it fails that repair."""
        busy = {row["cluster_name"] for row in held}
        found = self.live_clusters.victims(MAX_KILLS_PER_CLUSTER)
        return [cluster for cluster in found if cluster.name not in busy]

    def is_pending(self, target: str) -> bool:
        future = self.pending.get(target)
        return future is not None and not future.done()

    # The strikes

    def kill_child(self, target: str, held: list[Any]) -> None:
        """Rather one that is at work."""
        pool = self.environment.pool()
        busy = [row["pid"] for row in held if row["pid"] in pool]
        if not pool:
            return
        child = self.rng.choice(busy or pool)
        strike = self.note(Injection(target, time.time(), (child,)))
        kill(child)
        self.watch(
            strike, lambda: self.replaced({child}) and self.resumed(held, {child})
        )

    def freeze_child(self, target: str, held: list[Any]) -> None:
        """For longer than its lease: another goes on, and it finds its fence gone."""
        child = self.rng.choice([row["pid"] for row in held if row["pid"]])
        strike = self.note(Injection(target, time.time(), (child,)))
        with contextlib.suppress(ProcessLookupError):
            os.kill(child, signal.SIGSTOP)
        self.pending[target] = self.watchers.submit(self.thaw, strike, child, held)

    def thaw(self, strike: Injection, child: int, held: list[Any]) -> None:
        """Another goes on at once, unless the frozen one keeps all from writing:
        with SQLite it may have stopped in the middle of a transaction."""
        pause = Injection(strike.target, strike.at)
        try:
            self.wait_for(pause, lambda: self.resumed(held, {child}), LEASE_SECONDS + 3)
            NEVER.wait(max(strike.at + LEASE_SECONDS + 1 - time.time(), 0))
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(child, signal.SIGCONT)
        self.wait_for(strike, lambda: self.resumed(held, {child}))
        strike.recovered_after = pause.recovered_after or strike.recovered_after

    def kill_group(self, target: str, held: list[Any]) -> None:
        leader = self.rng.choice(list(self.environment.workers().values()))
        pids = {leader, *children(leader)}
        strike = self.note(Injection(target, time.time(), tuple(sorted(pids))))
        kill_group(leader)
        self.watch(strike, lambda: self.replaced(pids) and self.resumed(held, pids))

    def kill_service(self, target: str, held: list[Any]) -> None:
        pid = self.environment.leaders()[target]
        strike = self.note(Injection(target, time.time(), (pid,)))
        kill(pid)
        serves: dict[str, Callable[[], bool]] = {
            "web": self.environment.web_answers,
            "broker": self.environment.broker_answers,
        }
        answers = serves.get(target, lambda: True)
        self.watch(strike, lambda: self.replaced({pid}) and answers())

    def kill_member(self, target: str, held: list[Any]) -> None:
        victims = self.victims(held)
        if not victims:  # people deleted them meanwhile
            return
        cluster = self.rng.choice(victims)
        lives = [
            member_process(process)
            for process in find_member_processes(self.environment.panel)
        ]
        mine = [life for life in lives if life and life.cluster == cluster.name]
        if not mine:
            return
        victim = self.rng.choice(mine)
        cluster.kills, cluster.whole = cluster.kills + 1, False
        strike = Injection(target, time.time(), (victim.pid,))
        strike.cluster, strike.folder = cluster.name, victim.folder
        kill(self.note(strike).pids[0])
        self.watchers.submit(self.until_it_serves, strike, cluster)

    def until_it_serves(self, strike: Injection, cluster: LiveCluster) -> None:
        def serves() -> bool:
            strike.excused = cluster.name not in self.live_clusters.standing
            return strike.excused or all(
                get(endpoint, "soak") == cluster.name for endpoint in cluster.endpoints
            )

        self.wait_for(strike, serves)
        cluster.whole = True

    # Until all is whole again

    def note(self, strike: Injection) -> Injection:
        self.record.injections.append(strike)
        return strike

    def watch(self, strike: Injection, whole: Callable[[], bool]) -> None:
        self.pending[strike.target] = self.watchers.submit(self.wait_for, strike, whole)

    def wait_for(
        self,
        strike: Injection,
        whole: Callable[[], bool],
        patience: float = RECOVERY_TIMEOUT,
    ) -> None:
        while time.time() < strike.at + patience:
            if whole():
                strike.recovered_after = time.time() - strike.at
                return
            NEVER.wait(0.1)

    def replaced(self, pids: set[int]) -> bool:
        there = {*self.environment.leaders().values(), *self.environment.pool()}
        return not pids & there and self.environment.whole()

    def resumed(self, held: list[Any], dead: set[int]) -> bool:
        """What the dead held has ended or was claimed again."""
        was = {row["id"]: row["fence"] for row in held if row["pid"] in dead}
        if not was:
            return True
        now = {row["id"]: row["fence"] for row in self.environment.inside.ask("active")}
        return all(now.get(pk, fence + 1) > fence for pk, fence in was.items())


def kill(pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
