"""Run etcd's own tools for the reference scripts."""

import subprocess
from pathlib import Path

from tests.bench.rest import TIMEOUT


def run_tool(folder: Path, program: str, *words: str) -> str:
    """Return the output. `etcdctl snapshot save` has no deadline of its own."""
    try:
        return subprocess.check_output(
            [folder / program, *words],
            stderr=subprocess.PIPE,
            text=True,
            timeout=TIMEOUT,
        )
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        error.add_note(str(error.stderr))
        raise
