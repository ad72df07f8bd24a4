"""`python -m tests.isolation [COMMAND…]`: run a shell or a command as tests run."""

import os
import signal
import subprocess
import sys
from pathlib import Path

from tests.isolation import REFUSAL, is_isolated


def main(command: list[str]) -> int:
    if not is_isolated():
        sys.exit(f"{REFUSAL}.")
    # Through the usual home or database, the developer's own panel would do the work.
    os.environ["ETCDPANEL_HOME"] = str(Path(__file__).parents[2] / "var-isolated")
    os.environ.pop("ETCDPANEL_DATABASE_URL", None)
    try:
        # A child, so that this process can remove the temporary home afterwards.
        process = subprocess.Popen(command or [os.environ.get("SHELL", "sh")])
    except OSError as error:
        sys.exit(f"Cannot run {error.filename}: {error.strerror}.")
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal sends it to both
    signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    code = process.wait()
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
