"""Soak monitor: member processes, reported cluster health and memory use."""

import contextlib
import threading
import time
from datetime import datetime

import psutil

from tests.scenarios.panels import find_member_processes
from tests.soak.client import Client
from tests.soak.environment import SoakEnvironment, children
from tests.soak.records import HealthReport, MemberProcess, Memory, Record

POLL_SECONDS = 1.0
DATA_DIR = "--data-dir="


class Monitor(threading.Thread):
    """Thread that records each member process from first to last sighting."""

    def __init__(
        self, environment: SoakEnvironment, record: Record, client: Client
    ) -> None:
        super().__init__(daemon=True)
        self.environment, self.record, self.client = environment, record, client
        self.stop = threading.Event()
        self.known: dict[tuple[int, float], MemberProcess] = {}

    def run(self) -> None:
        health_thread = threading.Thread(target=self.poll_health, daemon=True)
        health_thread.start()
        while not self.stop.wait(POLL_SECONDS):
            self.poll()
        health_thread.join()

    def poll_health(self) -> None:
        """Poll in a separate thread, so that an unresponsive panel delays no process
        scan.
        """
        while not self.stop.wait(POLL_SECONDS):
            self.record_health()

    def poll(self) -> list[MemberProcess]:
        """Scan and return the running member processes."""
        now = time.time()
        processes = [
            member
            for each in find_member_processes(self.environment.panel)
            if (member := member_process(each))
        ]
        for member in processes:
            key = (member.pid, member.started)
            if key not in self.known:
                self.known[key] = member
                self.record.lives.append(member)
            self.known[key].last = now
        folders = [life.folder for life in processes]
        for folder in {f for f in folders if folders.count(f) > 1}:
            self.record.live_violations.append(("twins", f"two processes of {folder}"))
        return [self.known[life.pid, life.started] for life in processes]

    def record_health(self) -> None:
        rows = self.client.ask("GET", "/clusters/?limit=200")[1].get("results", ())
        for row in rows:
            if row["seen_at"]:
                at = datetime.fromisoformat(row["seen_at"]).timestamp()
                state = row["verdict"]["state"]
                self.record.health_reports.append(HealthReport(row["name"], state, at))


def member_process(process: psutil.Process) -> MemberProcess | None:
    with contextlib.suppress(psutil.NoSuchProcess):
        argv = process.cmdline()
        named = [word for word in argv if word.startswith(DATA_DIR)]
        if named:
            folder = named[0].removeprefix(DATA_DIR)
            now = time.time()
            started = process.create_time()
            return MemberProcess(
                process.pid, started, folder, cluster_of(folder), now, now
            )
    return None


def cluster_of(folder: str) -> str:
    """Return the cluster name, such as short-7 for
    `…/volumes/short-7-etcd1-data/data`.
    """
    return folder.split("/volumes/")[1].split("/", maxsplit=1)[0].rsplit("-", 2)[0]


def measure_memory(environment: SoakEnvironment) -> Memory:
    """Measure memory per process role, splitting shared pages proportionally."""
    found = {"launcher": pss([environment.panel.process.pid])}
    for name, pid in environment.leaders().items():
        found[name] = pss([pid, *children(pid)])
    return Memory(found)


def pss(pids: list[int]) -> int:
    found = 0
    for pid in pids:
        with contextlib.suppress(psutil.NoSuchProcess):
            found += psutil.Process(pid).memory_full_info().pss
    return found
