"""Looks on while it all happens: which members run, and what the panel says of them."""

import contextlib
import threading
import time
from datetime import datetime

import psutil

from tests.scenarios.panels import etcds_of
from tests.soak.client import Client
from tests.soak.ground import Ground, children
from tests.soak.records import Glance, Life, Memory, Record

EVERY = 1.0
DATA_DIR = "--data-dir="


class Watcher(threading.Thread):
    """Notes each member's process from its first to its last moment."""

    def __init__(self, ground: Ground, record: Record, client: Client) -> None:
        super().__init__(daemon=True)
        self.environment, self.record, self.client = ground, record, client
        self.stop = threading.Event()
        self.known: dict[tuple[int, float], Life] = {}

    def run(self) -> None:
        glancing = threading.Thread(target=self.poll_health, daemon=True)
        glancing.start()
        while not self.stop.wait(EVERY):
            self.poll()
        glancing.join()

    def poll_health(self) -> None:
        """Beside: a panel that does not answer holds up no look."""
        while not self.stop.wait(EVERY):
            self.record_health()

    def poll(self) -> list[Life]:
        """The members' processes now."""
        now = time.time()
        lives = [
            life for each in etcds_of(self.environment.panel) if (life := seen(each))
        ]
        for life in lives:
            key = (life.pid, life.started)
            if key not in self.known:
                self.known[key] = life
                self.record.lives.append(life)
            self.known[key].last = now
        folders = [life.folder for life in lives]
        for folder in {f for f in folders if folders.count(f) > 1}:
            self.record.live_violations.append(("twins", f"two processes of {folder}"))
        return [self.known[life.pid, life.started] for life in lives]

    def record_health(self) -> None:
        rows = self.client.ask("GET", "/clusters/?limit=200")[1].get("results", ())
        for row in rows:
            if row["seen_at"]:
                at = datetime.fromisoformat(row["seen_at"]).timestamp()
                state = row["verdict"]["state"]
                self.record.health_reports.append(Glance(row["name"], state, at))


def seen(process: psutil.Process) -> Life | None:
    with contextlib.suppress(psutil.NoSuchProcess):
        argv = process.cmdline()
        named = [word for word in argv if word.startswith(DATA_DIR)]
        if named:
            folder = named[0].removeprefix(DATA_DIR)
            now = time.time()
            started = process.create_time()
            return Life(process.pid, started, folder, cluster_of(folder), now, now)
    return None


def cluster_of(folder: str) -> str:
    """`…/volumes/short-7-etcd1-data/data` is of short-7."""
    return folder.split("/volumes/")[1].split("/", maxsplit=1)[0].rsplit("-", 2)[0]


def memory(ground: Ground) -> Memory:
    """Pages that processes share are counted once: a share of them for each."""
    found = {"launcher": pss([ground.panel.process.pid])}
    for name, pid in ground.leaders().items():
        found[name] = pss([pid, *children(pid)])
    return Memory(found)


def pss(pids: list[int]) -> int:
    found = 0
    for pid in pids:
        with contextlib.suppress(psutil.NoSuchProcess):
            found += psutil.Process(pid).memory_full_info().pss
    return found
