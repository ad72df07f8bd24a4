"""Runs `etcdpanel` as on a machine that has no panel."""

import json
import os
import subprocess
import sys
from pathlib import Path

from etcdpanel.home import ROOT
from tests.offline import OFFLINE
from tests.up.panels import TIMEOUT_SECONDS

# Like the installed command: with a home outside the checkout, and failing on Django.
PROGRAM = """
import sys
sys.modules["django"] = None
from etcdpanel import installation
installation.IS_PACKAGE = True
from etcdpanel.command import main
sys.exit(main())
"""


class RemoteClient:
    """A user with an empty folder, and the given environment variables."""

    def __init__(self, folder: Path, **variables: str) -> None:
        self.folder = folder
        foreign = ("ETCDPANEL_", "ETCDCTL_", "DJANGO_", "XDG_", "LC_", "LANG")
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(foreign)}
        own = {"HOME": str(folder), "PYTHONPATH": str(ROOT), "COLUMNS": "100"}
        self.environment = {**inherited, **OFFLINE, **own, **variables}

    def start(self, *arguments, stdin=subprocess.PIPE, stderr=subprocess.PIPE, **more):
        return subprocess.Popen(
            [sys.executable, "-c", PROGRAM, *arguments],
            env={**self.environment, **more},
            cwd=self.folder,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
        )

    def run(self, *arguments, typed="", **options):
        return finish(self.start(*arguments, **options), typed)

    def succeed(self, *arguments, **options) -> str:
        done = self.run(*arguments, **options)
        assert done.returncode == 0, done
        return done.stdout

    def json(self, *arguments):
        return json.loads(self.succeed(*arguments, "--json"))


def finish(process, typed=""):
    with process:
        try:
            given = typed if process.stdin else None
            out, err = process.communicate(given, timeout=TIMEOUT_SECONDS)
        finally:
            process.kill()
    return subprocess.CompletedProcess(process.args[3:], process.returncode, out, err)
