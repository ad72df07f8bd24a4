"""Subprocesses that run `prepare` for the database and static files in parallel."""

import json
import subprocess

from etcdpanel.home import ROOT, Home
from etcdpanel.up import process_records
from etcdpanel.up.child import last_lines, python_command
from etcdpanel.up.console import EXIT_BAD_SETTING, LaunchError
from etcdpanel.up.prepare import static_is_stale


class PrepareRunner:
    """Up to two short-lived processes; on two cores this saves a second at first
    start.
    """

    def __init__(self, home: Home) -> None:
        self.log = home.logs / "prepare.log"
        self.log.unlink(missing_ok=True)
        self.database = self.start("database")
        self.static = self.start("static") if static_is_stale(home) else None

    def start(self, task: str) -> subprocess.Popen[str]:
        with self.log.open("ab") as log:
            return subprocess.Popen(  # noqa: S603  # our own command
                python_command("-m", "etcdpanel.up.prepare", task, "--json"),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                cwd=ROOT,
                text=True,
                start_new_session=True,
            )

    @property
    def processes(self) -> list[subprocess.Popen[str]]:
        return [self.database, *([self.static] if self.static else [])]

    def is_finished(self) -> bool:
        return all(process.poll() is not None for process in self.processes)

    def kill(self) -> None:
        for process in self.processes:
            if process.poll() is None:
                process.kill()
                process.wait()

    def result(self) -> dict[str, str]:
        """Return the first admin's details from `prepare`; raise if it failed."""
        output, *_ = [process.communicate()[0] for process in self.processes]
        codes = {process.returncode for process in self.processes}
        if EXIT_BAD_SETTING in codes:
            raise LaunchError(last_lines(self.log, 1)[0], code=EXIT_BAD_SETTING)
        if codes != {0}:
            raise LaunchError(
                f"Preparing the panel failed. Last lines of {self.log}:",
                evidence=last_lines(self.log, 15),
            )
        return dict(json.loads(output))


def stop_leftovers(home: Home) -> None:
    """Stop leftover processes if records exist, which only a killed panel leaves."""
    if process_records.exist(home):
        subprocess.run(  # noqa: S603  # our own command
            python_command("-m", "etcdpanel.up.leftovers"), cwd=ROOT, check=False
        )
