"""REST client for the panel under test."""

import json
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from tests.scenarios.panels import PROGRESS_SECONDS, PanelClient
from tests.sequences.failures import SequenceError
from tests.up.panels import until

OnProgress = Callable[[Any], None] | None
# Sends a request, and returns the status and the answer.
Send = Callable[[], tuple[int, Any]]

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
    answer: Any = None  # to the request

    @property
    def succeeded(self) -> bool:
        return self.state == "succeeded"

    def has_code(self, *codes: str) -> bool:
        """Return whether it did not succeed, for one of these reasons."""
        problems = _list_problems(self.answer) if self.state == "refused" else []
        return not {self.code, *(p["code"] for p in problems)}.isdisjoint(codes)

    def require_code(self, *codes: str) -> None:
        if self.succeeded or not self.has_code(*codes):
            raise SequenceError(f"expected {' or '.join(codes)}, got {self}")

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
        send = partial(self.ask, method, path, body)
        return self._run(f"{method} {path}", send, on_progress)

    def run_command(self, *arguments: str, on_progress: OnProgress = None) -> Outcome:
        """Like `run`, for what only a command can do, such as selecting by name."""
        command = [*self.panel.prefix, sys.executable, "-m", "etcdpanel", *arguments]

        def send() -> tuple[int, Any]:
            done = subprocess.run(
                [*command, "--json"],
                env=self.panel.environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                check=False,
            )
            if not done.stdout:
                return 500, done.stderr
            answer = json.loads(done.stdout)
            started = 202 if "operation" in answer else 200
            return 400 if done.returncode else started, answer

        return self._run(" ".join(arguments), send, on_progress)

    def _run(self, request: str, send: Send, on_progress: OnProgress) -> Outcome:
        tries = []

        def is_final() -> bool:
            tries.append(last := self._once(request, send, on_progress))
            return not (
                last.state in ("refused", "rejected") and last.code in TEMPORARY
            )

        until(
            is_final,
            180,
            lambda: f"{request} stays {tries[-1]}",
            max_interval=1.0,
        )
        return tries[-1]

    def _once(self, request: str, send: Send, on_progress: OnProgress) -> Outcome:
        status, answer = send()
        if status >= 500:
            raise SequenceError(f"{request} answered {status}: {answer}")
        if status >= 400:
            text = f"{answer['detail']} {answer['errors'] or ''}"
            problems = _list_problems(answer)
            warnings = tuple(p["code"] for p in problems if p["can_accept"])
            return Outcome(
                "refused", answer["code"], text, warnings=warnings, answer=answer
            )
        if status != 202:
            return Outcome("succeeded", answer=answer)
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
        outcome = Outcome(seen["state"], seen["code"], text, can_skip, answer=answer)
        if outcome.state == "errored":
            raise SequenceError(f"{request} {outcome}")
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


def _list_problems(refusal: Any) -> list[Any]:
    return [one for field in (refusal["errors"] or {}).values() for one in field]
