"""Control one etcd process: start it, find it again after a restart of the panel, stop
it.

Its folder has three files. `lock` is held by whoever starts the process (see sole.py).
`pid.json` is written with the command line before the fork, and again with the PID: if
the PID is missing, the command line finds the process. `exit.json` is written by the
process that forked, because only a parent learns the exit code.
"""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import psutil

from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import say
from clusters.disk import read_json, write_json
from clusters.drivers.process.lock import (
    check_lock_current,
    check_not_preempted,
    member_lock,
    wait_until,
)
from clusters.drivers.process.logs import OUTPUT_LOG
from clusters.drivers.process.open_files import raise_open_file_limit

_KILL_SECONDS = 2.0
_WAITER_SECONDS = 0.2
_CLOCK_TOLERANCE = 1.0
_SIGNAL_EXIT_BASE = 128

# The children of this very process; each has a thread that waits for its end.
_CHILDREN: dict[int, threading.Thread] = {}
os.register_at_fork(after_in_child=_CHILDREN.clear)


@dataclass(frozen=True, slots=True)
class ProcessStatus:
    """What is known of the last time a member was started."""

    process: psutil.Process | None
    was_started: bool
    started_at: str = ""
    ended_at: str = ""
    exit_code: int | None = None


def get_status(folder: Path) -> ProcessStatus:
    """Whether the member of this folder runs, by its pid file and its command line."""
    record = read_json(folder / "pid.json")
    argv, pid = record.get("argv"), record.get("pid")
    if not argv:
        return ProcessStatus(None, was_started=False)
    if pid is None:
        orphan = _find_by_command_line(argv, folder)
        since = _format_timestamp(orphan.create_time()) if orphan else ""
        return ProcessStatus(orphan, was_started=orphan is not None, started_at=since)
    process = _find_live_process(pid)
    if process is not None and _is_member_process(process, record, folder):
        return ProcessStatus(process, was_started=True, started_at=record["started_at"])
    exit_record = _read_exit_record(folder, record)
    return ProcessStatus(
        None,
        was_started=True,
        started_at=record["started_at"],
        ended_at=exit_record.get("at", ""),
        exit_code=exit_record.get("code"),
    )


def last_command(folder: Path) -> list[str]:
    """The command line of its last start; empty when it was never started."""
    return list(read_json(folder / "pid.json").get("argv", ()))


def start(folder: Path, argv: Sequence[str], environment: dict[str, str]) -> None:
    """Fork it in a session of its own, unless it runs already."""
    with member_lock(folder, unless=lambda: _is_running(folder)) as lock:
        if lock is None or _is_running(folder):
            _adopt(folder)
            return
        check_not_preempted(folder, lock)
        pid_file = folder / "pid.json"
        write_json(pid_file, {"argv": list(argv)}, durable=False)
        check_not_preempted(folder, lock)  # who was frozen until now may be too late
        try:
            process = _fork(folder, argv, environment, lock)
        except OSError:
            pid_file.unlink(missing_ok=True)
            raise
        raise_open_file_limit(process.pid)
        with _kill_if_preempted(process):
            check_lock_current(folder, lock)
        started = _start_time(process.pid)
        _write_pid_file(folder, argv, process.pid, started)
        waiter = threading.Thread(
            target=_record_exit, args=(process, folder, started), daemon=True
        )
        _CHILDREN[process.pid] = waiter
        waiter.start()


@contextmanager
def stopped(folder: Path, seconds: float = 0.0) -> Iterator[None]:
    """End it; inside, it is gone and nobody can start it.

    With `seconds` it has so many to end in good order. What is removed has none, as in
    engines: etcd has written whatever it has confirmed, and the last members would wait
    in vain for one that takes over.
    """
    _terminate(folder, seconds)
    with member_lock(folder):
        # Somebody may have started it once more before the lock was had.
        _terminate(folder, seconds)
        yield


def _terminate(folder: Path, seconds: float) -> None:
    process = get_status(folder).process
    if process is None:
        return
    graceful = ((signal.SIGTERM, seconds),) if seconds else ()
    for signal_number, timeout in (*graceful, (signal.SIGKILL, _KILL_SECONDS)):
        _signal_group(process, signal_number)
        if wait_until(lambda: not _is_alive(process), timeout):
            return
    raise Unavailable(
        say("Process {pid} does not stop.", pid=process.pid),
        code="process_does_not_end",
        advice=say("Its disk may not be responding. Check the machine."),
    )


def _fork(
    folder: Path, argv: Sequence[str], environment: dict[str, str], lock: int
) -> subprocess.Popen[bytes]:
    with (folder / OUTPUT_LOG).open("ab") as output:
        return subprocess.Popen(  # noqa: S603 (a list, without a shell)
            argv,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            cwd=folder,
            env=environment,
            umask=0o077,
            start_new_session=True,
            pass_fds=(lock,),
        )


@contextmanager
def _kill_if_preempted(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Stop the new process if this worker was frozen before the fork and another one
    took over."""
    try:
        yield
    except Unavailable:
        process.kill()
        process.wait()
        raise


def _adopt(folder: Path) -> None:
    """Record the PID of a member whose starter was killed before it could."""
    record, status = read_json(folder / "pid.json"), get_status(folder)
    if record.get("pid") is None and status.process is not None:
        process = status.process
        _write_pid_file(folder, record["argv"], process.pid, process.create_time())


def _write_pid_file(
    folder: Path, argv: Sequence[str], pid: int, started: float
) -> None:
    record = {
        "argv": list(argv),
        "pid": pid,
        "started": started,
        "started_at": _format_timestamp(started),
    }
    write_json(folder / "pid.json", record, durable=False)


def _record_exit(
    process: subprocess.Popen[bytes], folder: Path, started: float
) -> None:
    """In a thread of the parent: a child that ended does not linger as a zombie."""
    code = process.wait()
    exit_record = {
        "pid": process.pid,
        "started": started,
        "code": _shell_exit_code(code),
        "at": _format_timestamp(time.time()),
    }
    # The folder may be gone by now, together with the member.
    with suppress(OSError):
        write_json(folder / "exit.json", exit_record, durable=False)
    _CHILDREN.pop(process.pid, None)


def _read_exit_record(folder: Path, record: dict[str, Any]) -> dict[str, Any]:
    """How and when this very life ended, if its parent could tell."""
    waiter = _CHILDREN.get(record["pid"])
    if waiter is not None:
        waiter.join(_WAITER_SECONDS)
    exit_record = read_json(folder / "exit.json")
    same = all(exit_record.get(key) == record[key] for key in ("pid", "started"))
    return exit_record if same else {}


def _shell_exit_code(code: int) -> int:
    """137 for a SIGKILL, as shells and Docker write it."""
    return _SIGNAL_EXIT_BASE - code if code < 0 else code


def _find_live_process(pid: int) -> psutil.Process | None:
    try:
        process = psutil.Process(pid)
    except psutil.Error:
        return None
    return process if _is_alive(process) else None


def _is_alive(process: psutil.Process) -> bool:
    """A zombie does not: it only waits for its parent to look."""
    try:
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    except psutil.Error:
        return False


def _is_member_process(
    process: psutil.Process, record: dict[str, Any], folder: Path
) -> bool:
    """Whether the process of that pid is the member, not a stranger that got its pid.

    Its command line names its own data folder, so no other process has the same. The
    start time decides where there is none to read: some systems hide it, and in the
    first moment after a fork it is empty. Not always, for setting the clock moves it.
    """
    try:
        argv = process.cmdline()
    except psutil.AccessDenied:
        argv = []
    except psutil.Error:
        return False
    if argv:
        return bool(argv == record["argv"]) and not _has_other_cwd(process, folder)
    drift: float = abs(process.create_time() - record["started"])
    return drift <= _CLOCK_TOLERANCE


def _find_by_command_line(argv: list[str], folder: Path) -> psutil.Process | None:
    for process in psutil.process_iter(["cmdline"]):
        if process.info["cmdline"] != argv or not _is_alive(process):
            continue
        if not _has_other_cwd(process, folder):
            return process
    return None


def _has_other_cwd(process: psutil.Process, folder: Path) -> bool:
    """Whether it is the member of another folder, of which this one is a copy.

    A member works in its own folder, and goes with it when that is renamed.
    """
    try:
        return not Path(process.cwd()).samefile(folder)
    except (psutil.Error, OSError):  # not to be seen, or removed while it runs
        return False


def _start_time(pid: int) -> float:
    try:
        return psutil.Process(pid).create_time()
    except psutil.Error:
        return time.time()


def _format_timestamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


def _signal_group(leader: psutil.Process, signal_number: signal.Signals) -> None:
    """To all of its group, whose number is the pid of the process that leads it."""
    try:
        os.killpg(leader.pid, signal_number)
    except ProcessLookupError:
        return
    except PermissionError as error:  # macOS says so of a zombie too
        if _is_alive(leader):
            raise BackendError(
                say("Process {pid} belongs to another user.", pid=leader.pid),
                code="process_not_ours",
                advice=say(
                    "Run the panel as the user that started the process, or "
                    "stop the process."
                ),
            ) from error


def _is_running(folder: Path) -> bool:
    return get_status(folder).process is not None
