"""REST client for the panel under test."""

import json
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.scenarios.panels import PROGRESS_SECONDS, PanelClient
from tests.sequences.failures import SequenceError
from tests.up.panels import until

OnProgress = Callable[[Any], None] | None

OPERATION_SECONDS = 900.0
# Errors that change nothing and clear by themselves: a background job is running, or
# the panel has not yet observed an election or a member's return.
TEMPORARY = frozenset(
    {
        *("operation_running", "no_quorum", "breaks_quorum", "host_away"),
        *("member_down", "other_member_down", "member_not_running", "member_running"),
        *("member_not_lost", "login_untested", "snapshot_in_use"),
    }
)


@dataclass(frozen=True)
class Outcome:
    """Result of a request. The state is the operation's, or `refused`."""

    state: str
    code: str = ""
    text: str = ""
    can_skip_snapshot: bool = False
    warnings: tuple[str, ...] = ()  # the codes that a refused request must accept

    @property
    def succeeded(self) -> bool:
        return self.state == "succeeded"

    def require_success(self) -> None:
        if not self.succeeded:
            raise SequenceError(f"expected success, got {self}")

    def __str__(self) -> str:
        return f"{self.state} ({self.code}): {self.text}"


class Rest(PanelClient):
    """Sends requests and follows their operations to the end."""

    def manage(self, *arguments: str) -> str:
        """Run a management command in the checkout that the panel runs from."""
        command = [*self.panel.prefix, sys.executable, "manage.py", *arguments]
        environment = self.panel.environment
        return subprocess.check_output(command, env=environment, text=True).strip()

    def run(
        self,
        method: str,
        path: str,
        body: Any = None,
        on_progress: OnProgress = None,
    ) -> Outcome:
        tries = []

        def is_final() -> bool:
            tries.append(last := self._once(method, path, body, on_progress))
            return not (
                last.state in ("refused", "rejected") and last.code in TEMPORARY
            )

        until(
            is_final,
            180,
            lambda: f"{method} {path} stays {tries[-1]}",
            max_interval=1.0,
        )
        return tries[-1]

    def _once(
        self, method: str, path: str, body: Any, on_progress: OnProgress
    ) -> Outcome:
        status, answer = self.ask(method, path, body)
        if status >= 500:
            raise SequenceError(f"{method} {path} answered {status}: {answer}")
        if status >= 400:
            text = f"{answer['detail']} {answer['errors'] or ''}"
            problems = [p for row in (answer["errors"] or {}).values() for p in row]
            warnings = tuple(p["code"] for p in problems if p["can_accept"])
            return Outcome("refused", answer["code"], text, warnings=warnings)
        if status != 202:
            return Outcome("succeeded")
        # A drain starts one operation per cluster, and a sequence has one cluster.
        operation = answer.get("operation") or answer["operations"][0]["id"]
        seen: dict[str, Any] = {}

        def is_over() -> bool:
            if not on_progress:
                self.await_end(operation, PROGRESS_SECONDS)
            seen.update(self.operation(operation))
            if on_progress and not seen["finished_at"]:
                on_progress(seen)
            return bool(seen["finished_at"])

        until(is_over, OPERATION_SECONDS, lambda: f"it hangs: {seen}", max_interval=0.5)
        can_skip = seen.get("can_skip_snapshot", False)
        text = f"{seen['explanation']} {seen['advice']}"
        outcome = Outcome(seen["state"], seen["code"], text, can_skip)
        if outcome.state == "errored":
            raise SequenceError(f"{method} {path} {outcome}")
        return outcome

    def snapshots(self) -> dict[str, Any]:
        """Return all snapshots by ID, newest first."""
        page = self.get("/snapshots/?limit=100")
        rows = page["results"]
        while page["next"]:
            page = self.get(f"/snapshots/?limit=100&before={rows[-1]['id']}")
            rows += page["results"]
        return {row["id"]: row for row in rows}

    def download(self, snapshot: str, file: Path) -> None:
        with self._open(f"/snapshots/{snapshot}/file/") as body, file.open("wb") as out:
            shutil.copyfileobj(body, out, 1024**2)

    def upload(self, file: Path) -> Any:
        with file.open("rb") as body, self._open("/snapshots/", body) as answer:
            return json.load(answer)

    def _open(self, path: str, body: Any = None) -> Any:
        url = f"http://127.0.0.1:{self.panel.port}/api/v1{path}"
        headers = {
            "Authorization": f"Bearer {self.token}",
            "Content-Type": "application/octet-stream",
        }
        request = urllib.request.Request(url, body, headers)
        try:
            return urllib.request.urlopen(request, timeout=OPERATION_SECONDS)
        except urllib.error.HTTPError as error:
            with error:
                raise SequenceError(f"{path}: {error.read().decode()}") from None
