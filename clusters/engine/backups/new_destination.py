"""Test a destination that is not stored, in a process of its own.

Only a process can be ended while a mount hangs. Unlocking a key file also takes seconds
of CPU time and hundreds of megabytes, which the health monitor cannot spare.
"""

import json
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from clusters.core.backups.new_destination import TEST_SECONDS
from clusters.core.error_json import error_from_json, error_to_json
from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import say
from clusters.engine.backups.background_process import (
    child_environment,
    running_in_background,
)


def prepare_destination_test(params: Mapping[str, Any]) -> Callable[[], None]:
    return partial(_test_in_process, params["encrypted"])


def _test_in_process(encrypted: str) -> None:
    child = subprocess.Popen(  # noqa: S603 (this module)
        [sys.executable, "-P", "-m", __name__, str(os.getpid())],
        env=child_environment(),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )
    try:
        output = child.communicate(encrypted.encode(), TEST_SECONDS)[0]
    except subprocess.TimeoutExpired:
        child.kill()
        # Some mounts delay even the exit of a killed process.
        threading.Thread(target=child.communicate, name="reap", daemon=True).start()
        text = say(
            "The destination did not answer within {seconds} seconds.",
            seconds=TEST_SECONDS,
        )
        raise Unavailable(text, code="place_silent") from None
    if child.returncode:
        raise subprocess.CalledProcessError(child.returncode, __name__)
    if output:
        raise error_from_json(json.loads(output))


def main(supervisor: str) -> None:
    """Read the encrypted settings, and print the error if there is one."""
    with running_in_background(int(supervisor)):
        # Not before Django is set up.
        from clusters.engine.backups.new_destination_checks import check_destination

        try:
            check_destination(sys.stdin.read())
        except BackendError as error:
            json.dump(error_to_json(error), sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
