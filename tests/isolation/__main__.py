"""Run a shell or a command as tests run: `python -m tests.isolation [COMMAND…]`."""

import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from tests.isolation import REFUSAL, is_isolated

ROOT = Path(__file__).parents[2]
_GREETING = (
    "This shell reaches no other machine, and `etcdpanel` uses var-isolated/. Unless "
    "the test bed is up, stop the panel and delete its clusters before you leave."
)


def main(command: list[str]) -> int:
    if not is_isolated():  # a parent run had no namespace
        sys.exit(f"{REFUSAL}.")
    if command in (["-h"], ["--help"]):
        sys.exit(__doc__)
    _prepare_panel()
    if not command:
        sys.stderr.write(f"{_GREETING}\n")
        os.environ["debian_chroot"] = "isolated"  # noqa: SIM112 (Debian's prompt shows it)
    try:
        # A child, so that this process can remove the temporary home afterwards.
        process = subprocess.Popen(command or [os.environ.get("SHELL", "sh")])
    except OSError as error:
        sys.exit(f"Cannot run {error.filename}: {error.strerror}.")
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal sends it to both
    signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    code = process.wait()
    return (code if code >= 0 else 128 - code) if command else 0


def _prepare_panel() -> None:
    """Through the usual home or database, the developer's panel would do the work."""
    os.environ["ETCDPANEL_HOME"] = str(ROOT / "var-isolated")
    os.environ.pop("ETCDPANEL_DATABASE_URL", None)
    program = Path.home() / "bin/etcdpanel"
    program.parent.mkdir(exist_ok=True)
    words = shlex.join([sys.executable, str(ROOT / "manage.py")])
    program.write_text(f'#!/bin/sh\nexec {words} "$@"\n')
    program.chmod(0o755)
    os.environ["PATH"] = f"{program.parent}:{os.environ['PATH']}"


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
