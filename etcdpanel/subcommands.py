"""Run another `etcdpanel` command, on the same local or remote panel."""

import os
import subprocess
import sys
from collections.abc import Sequence

from etcdpanel.installation import IS_PACKAGE, ROOT


def capture_command(
    arguments: Sequence[str], url: str | None = None, timeout: float | None = None
) -> subprocess.CompletedProcess[bytes]:
    """Capture the standard output. The command cannot consume the standard input."""
    environment = os.environ | {"PYTHONIOENCODING": "utf-8"}
    if not IS_PACKAGE:
        environment["PYTHONPATH"] = str(ROOT)
    # With -P, nothing is imported from the current folder.
    program = [sys.executable, "-P", "-m", "etcdpanel"]
    return subprocess.run(  # noqa: S603 (this program)
        [*program, *([] if url is None else ["--url", url]), *arguments],
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        timeout=timeout,
        check=False,
    )
