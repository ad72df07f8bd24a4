"""The log files of a member that runs as a process.

From 3.5 on, etcd logs to a file that it rotates itself; only messages outside its
logger (unknown flags, panics) go to its output. 3.4 cannot rotate, so it logs to the
output file, which the panel rotates at a start if it has grown too large.
"""

import json
import os
from pathlib import Path

from clusters.core.etcd.releases import Version
from clusters.core.hosts.secret_flags import redact_log_line

OUTPUT_LOG = "output.log"
ETCD_LOG = "etcd.log"

_FIRST_WITH_ROTATION = Version(3, 5, 0)
_ROTATION = {
    "maxsize": 10,
    "maxage": 0,
    "maxbackups": 2,
    "localtime": False,
    "compress": False,
}
_MAX_OUTPUT_BYTES = 10 * 1024**2
_TAIL_BYTES = 512 * 1024


def log_flags(version: Version, folder: Path) -> tuple[str, ...]:
    if version < _FIRST_WITH_ROTATION:
        return ()
    return (
        f"--log-outputs={folder / ETCD_LOG}",
        "--enable-log-rotation",
        f"--log-rotation-config-json={json.dumps(_ROTATION, separators=(',', ':'))}",
    )


def rotate_output(folder: Path) -> None:
    output = folder / OUTPUT_LOG
    if output.exists() and output.stat().st_size > _MAX_OUTPUT_BYTES:
        output.replace(folder / f"{OUTPUT_LOG}.1")


def last_lines(folder: Path, count: int) -> tuple[str, ...]:
    """Return the last lines of both logs, the most recently written one last."""
    files = [
        path for name in (ETCD_LOG, OUTPUT_LOG) if (path := folder / name).exists()
    ]
    files.sort(key=lambda path: path.stat().st_mtime_ns)
    lines = [line for path in files for line in _read_tail(path)]
    return tuple(map(redact_log_line, lines[-count:])) if count > 0 else ()


def _read_tail(path: Path) -> list[str]:
    with path.open("rb") as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(max(size - _TAIL_BYTES, 0))
        # A power failure can leave NUL bytes, which PostgreSQL rejects in text.
        written = file.read().replace(b"\0", b"")
        return written.decode(errors="replace").splitlines()
