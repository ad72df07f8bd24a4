"""What one Viewer can take from others: time, database connections and memory."""

import json
import statistics
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from urllib.parse import urlsplit

from tests import dependencies, readers
from tests.bench.creates import TimedCreates
from tests.bench.outcome import Outcome
from tests.bench.panel import running
from tests.bench.workers import Stage, two_workers
from tests.faults.panel.rows import Rows
from tests.scenarios.panels import CLUSTER_FACTS

LINE = "3.7"
CLIENTS = 200
START_SECONDS, AGE_SECONDS, GROWTH_MB = 2.0, 15.0, 40.0
NAME = "read"
PATHS = [f"/clusters/{NAME}/{end}" for end in ("auth/users/", "keys/", "")]
# Long enough for a starved health check to exceed its target.
MIN_SECONDS = 30.0
BODIES = {
    "a long list": {"hosts": [0] * 500_000},
    "many strings": {"hosts": ["ab"] * 200_000},
    "many objects": {"hosts": [{}] * 340_000},
    "many options": {"options": dict.fromkeys(map(str, range(100_000)), 1)},
    "many fields": dict.fromkeys(map(str, range(100_000)), 1),
    "a long string": {"version": "\U0001f600" + "a" * 1_000_000},
}


def measure(count: int) -> list[Outcome]:
    folder = dependencies.etcd_dir(LINE)
    with two_workers("local", {}, ETCDPANEL_ETCD_DIRS=str(folder)) as stage:
        creates = TimedCreates(stage.api, "local", folder.name)
        stage.api.create(creates.body(NAME))
        try:
            return _measure_under_reads(stage, creates, count)
        finally:
            stage.api.delete(NAME)


def _measure_under_reads(
    stage: Stage, creates: TimedCreates, count: int
) -> list[Outcome]:
    url = stage.panel.environment["ETCDPANEL_DATABASE_URL"]
    pids, token = stage.panel.pids(), readers.viewer_token(stage.panel)
    ages: list[float] = []
    peaks: Counter[str] = Counter()

    def sample() -> None:
        (row,) = Rows(url).ask(CLUSTER_FACTS, NAME)
        ages.append(time.time() - row["facts"]["probed_at"])
        peaks.update(readers.count_connections(pids, urlsplit(url).port) - peaks)

    starts: list[float] = []
    ends = time.monotonic() + MIN_SECONDS
    with (
        readers.reading(stage.panel.port, token, PATHS, CLIENTS) as statuses,
        _repeating(sample),
    ):
        while len(starts) < count or time.monotonic() < ends:
            starts.append(_time_start(stage, creates))
    answers = [f"the readers' statuses: {dict(Counter(statuses))}"]
    return [
        _worst(
            f"{CLIENTS} readers: operation starts", START_SECONDS, "s", starts, answers
        ),
        _worst(f"{CLIENTS} readers: oldest health check", AGE_SECONDS, "s", ages, []),
        *(
            _worst(f"PostgreSQL connections: {name}", None, "", [peaks[name]], [])
            for name in ("web", "worker", "beat")
        ),
    ]


def _time_start(stage: Stage, creates: TimedCreates) -> float:
    """Return the time from sending a create to the start of its first step."""
    sent = time.time()
    _, operation = stage.api.timed("/clusters/", creates.body("started"))
    steps = stage.api.rest.get(f"/operations/{operation}/")["steps"]
    stage.api.delete("started")
    began = (step["started_at"] for step in steps if step["started_at"])
    return min(map(datetime.fromisoformat, began)).timestamp() - sent


@contextmanager
def _repeating(sample: Callable[[], None]) -> Iterator[None]:
    stop = threading.Event()

    def repeat() -> None:
        while not stop.wait(0.25):
            sample()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def measure_refusals(_count: int) -> list[Outcome]:
    """Compare the peak memory during each request with that before the first."""
    with running() as (panel, _):
        token = readers.viewer_token(panel)
        process = Path(f"/proc/{panel.pids()['web']}")

        def refuse(fields: dict[str, object]) -> int:
            text = json.dumps({"name": "a", **fields}, separators=(",", ":"))
            path = "/clusters/?dry_run=true"
            status, answer, _ = readers.send(panel.port, token, path, text.encode())
            assert status == 400, answer
            return len(answer)

        refuse({"hosts": 0})  # loads the modules
        before, growths, notes = _megabytes(process, "VmRSS"), [], []
        for name, fields in BODIES.items():
            (process / "clear_refs").write_text("5")  # resets the peak
            size = refuse(fields)
            growths.append(_megabytes(process, "VmHWM") - before)
            notes.append(f"{name}: {growths[-1]:.1f} MB, a response of {size} bytes")
    return [_worst("memory of a refused request", GROWTH_MB, "MB", growths, notes)]


def _megabytes(process: Path, field: str) -> float:
    status = (process / "status").read_text()
    return int(status.partition(f"{field}:")[2].split()[0]) * 1024 / 1e6


def _worst(
    figure: str, target: float | None, unit: str, values: list[float], notes: list[str]
) -> Outcome:
    middle = [f"the largest; the median is {statistics.median(values):.1f} {unit}"]
    return Outcome(
        figure=figure,
        target=target,
        unit=unit,
        median=max(values),
        least=min(values),
        most=max(values),
        count=len(values),
        notes=[*(middle if len(values) > 1 else ()), *notes],
    )
