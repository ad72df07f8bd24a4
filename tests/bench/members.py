"""Read a member's command line, fork time and ready time from its files."""

import json
from datetime import datetime
from pathlib import Path

# etcd logs this once it knows a leader, just before it starts responding.
SERVES = "ready to serve client requests"


def command_line(instance: Path) -> list[str]:
    """Return the command line of a process member."""
    return list(json.loads((instance / "pid.json").read_text())["argv"])


def forked_at(instance: Path) -> float:
    """Return the fork time from the mtime of the file written right after it.

    This is more precise than the kernel's process start time.
    """
    return (instance / "pid.json").stat().st_mtime


def served_at(log: Path) -> float:
    """Return the Unix time at which etcd became ready."""
    for line in log.read_text().splitlines():
        entry = json.loads(line)
        if entry["msg"] == SERVES:
            return datetime.fromisoformat(entry["ts"]).timestamp()
    raise RuntimeError(f"{log} does not tell when the member served")
