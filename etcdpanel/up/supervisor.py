"""The supervisor, which restarts the panel's processes and stops them in order."""

import time
from collections.abc import Callable
from pathlib import Path

from etcdpanel.home import Home
from etcdpanel.up import process_records
from etcdpanel.up.child import ChildProcess, ProcessSpec, last_lines, rotate_log
from etcdpanel.up.console import print_error
from etcdpanel.up.wakeup import WakeupPipe

# Longer than a task's hard time limit, so that a busy worker is not taken as stuck.
HEARTBEAT_TIMEOUT = 120.0
CHECK_SECONDS = 30.0
RECORD_RETRY_SECONDS = 2.0


class Supervisor:
    """The parent's main loop, which supervises the child processes."""

    def __init__(self, home: Home, wake: WakeupPipe) -> None:
        self.home = home
        self.wake = wake
        self.children: dict[str, ChildProcess] = {}
        self.heartbeat = HeartbeatMonitor(home.worker_heartbeat)
        # Not supervised yet; their startup failures are reported elsewhere.
        self.unsupervised: set[str] = set()
        self.is_recorded = True

    def start(self, spec: ProcessSpec) -> None:
        child = self.children[spec.name] = ChildProcess(spec)
        child.start()
        self.record_children()

    def record_children(self) -> None:
        """Record the children's PIDs in case this parent dies without stopping them.

        On a full disk the write is retried later while the panel keeps running.
        """
        try:
            process_records.write(
                self.home, {c.spec.name: c.pid for c in self.children.values()}
            )
        except OSError as error:
            if self.is_recorded:
                print_error(f"Could not record the panel's processes: {error}")
            self.is_recorded = False
        else:
            self.is_recorded = True

    def run_until(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Supervise until `condition` holds; return False on a timeout or stop
        signal.
        """
        deadline = time.monotonic() + seconds
        while not self.wake.stop_requests and not condition():
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            self.wake.wait(min(remaining, self.check_children()))
        return not self.wake.stop_requests

    def run_forever(self) -> None:
        self.run_until(lambda: False, float("inf"))

    def check_children(self) -> float:
        """Restart exited children and return the seconds until the next check."""
        pause = CHECK_SECONDS
        watched = [c for n, c in self.children.items() if n not in self.unsupervised]
        for child in watched:
            if message := child.poll_exit():
                self.report_exit(child, message)
            pause = min(pause, self.restart_if_due(child))
            rotate_log(child.spec.log)
        self.restart_stuck_worker()
        if not self.is_recorded:
            self.record_children()
            pause = min(pause, RECORD_RETRY_SECONDS)
        return pause

    def restart_if_due(self, child: ChildProcess) -> float:
        if child.process is not None:
            return CHECK_SECONDS
        remaining = child.restart_at - time.monotonic()
        if remaining > 0:
            return remaining
        child.start()
        self.record_children()
        return CHECK_SECONDS

    @staticmethod
    def report_exit(child: ChildProcess, message: str) -> None:
        log = child.spec.log
        last = "".join(f"\n  | {line[:160]}" for line in last_lines(log, 3))
        print_error(f"{child.spec.name} {message}. Log: {log}{last}")

    def restart_stuck_worker(self) -> None:
        """Restart a worker that is alive but takes not even its periodic tasks."""
        worker = self.children.get("worker")
        if worker is None or worker.process is None:
            return
        if self.heartbeat.seconds_idle(since=worker.started) > HEARTBEAT_TIMEOUT:
            print_error(
                f"worker took no task for {HEARTBEAT_TIMEOUT:.0f} s; restarting it"
            )
            worker.kill()
            worker.start()
            self.record_children()

    def stop(self, after: dict[str, Callable[[], None]]) -> None:
        """Stop the children in order; `after` maps a name to a callback for its exit.

        Another stop signal, such as a second Ctrl-C, ends the waiting.
        """
        stop_requests = max(self.wake.stop_requests, 1)
        for name in process_records.STOP_ORDER:
            if name in self.children:
                self.stop_one(self.children[name], stop_requests)
            after.get(name, lambda: None)()
        process_records.clear(self.home)

    def stop_one(self, child: ChildProcess, stop_requests: int) -> None:
        if child.process is None:
            return
        child.terminate()
        deadline = time.monotonic() + child.spec.stop_seconds
        while child.process.poll() is None and self.wake.stop_requests <= stop_requests:
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                break
            self.wake.wait(remaining)
        child.kill()


class HeartbeatMonitor:
    """Measures how long the worker's heartbeat file has been unchanged.

    Uses the monotonic clock, because the file's mtime is subject to clock jumps.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.last_mtime: float | None = None
        self.changed_at = time.monotonic()

    def seconds_idle(self, *, since: float) -> float:
        mtime = self.path.stat().st_mtime if self.path.exists() else None
        now = time.monotonic()
        if mtime != self.last_mtime:
            self.last_mtime, self.changed_at = mtime, now
        return now - max(self.changed_at, since)
