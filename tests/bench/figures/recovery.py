"""Benchmark: the extra time that `kill -9` of a worker adds to a create.

A create is killed at every kind of step: right before and after its call or, if it has
none, after its start and its end are recorded. The victim is either the pool process or
the whole worker. The cost is the time from submit to the stream's end, minus the median
of uninterrupted creates that alternate with it on the same panel.
"""

import itertools
import os
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, field

from tests.bench import pairs
from tests.bench.creates import SIZE, TimedCreates
from tests.bench.exactly_once import Containers, Processes, journal_faults
from tests.bench.outcome import Outcome
from tests.bench.takeover_timeline import TakeoverTimeline
from tests.bench.workers import Stage, one_worker, two_workers
from tests.support import dependencies

LINE = "3.7"
TWO_MEDIAN, TWO_SLOWEST = 2.0, 5.0
ONE_SLOWEST = 3.0
READY = "killed → worker ready"

CALL = ("before_call", "after_call")
NO_CALL = ("after_intent", "after_record")
ON_HOST = {
    "check_host": NO_CALL,
    "create_volume": CALL,
    "create_member": CALL,
    "start_member": CALL,
    "await_health": NO_CALL,
}
ON_ENGINE = {**ON_HOST, "create_network": CALL, "set_restart_policy": CALL}
VICTIMS = {"child": "kill", "worker": "kill:group"}


@dataclass(frozen=True, kw_only=True)
class HostSetup:
    """The host that members run on, and the failpoints of a create there."""

    host: str
    steps: dict[str, tuple[str, ...]]
    members: Callable[..., Processes | Containers]
    settings: dict[str, str]

    @property
    def places(self) -> list[str]:
        steps = self.steps.items()
        return [
            f"{kind}.{boundary}"
            for kind, boundaries in steps
            for boundary in boundaries
        ]


@dataclass
class KillResults:
    """Timings of killed and uninterrupted creates, and the faults found."""

    runs: list[pairs.Pair] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)

    def extras(self, without: str = "") -> list[float]:
        """Return the cost of each kill, optionally without one part of the time."""
        usual = statistics.median(pair.theirs for pair in self.runs)
        return [p.ours - usual - p.parts.get(without, 0.0) for p in self.runs]


def measure(count: int) -> list[Outcome]:
    setup = HostSetup(
        host="local",
        steps=ON_HOST,
        members=Processes,
        settings={"ETCDPANEL_ETCD_DIRS": str(dependencies.etcd_dir(LINE))},
    )
    return _measure(setup, count, also_alone=True)


def measure_docker(count: int) -> list[Outcome]:
    """Measure with two workers only; the one-worker case is host-independent."""
    setup = HostSetup(
        host="docker",
        steps=ON_ENGINE,
        members=Containers,
        settings={"DOCKER_HOST": dependencies.engine("old")},
    )
    return _measure(setup, count, also_alone=False)


def _measure(setup: HostSetup, count: int, *, also_alone: bool) -> list[Outcome]:
    outcomes: list[Outcome] = []
    every: list[KillResults] = []
    for victim in VICTIMS:
        every.append(_killed(setup, victim, two_workers, count))
        outcomes += two_worker_outcomes(f"two workers, {victim}", every[-1])
        if also_alone:
            every.append(_killed(setup, victim, one_worker, count))
            outcomes += one_worker_outcomes(f"one worker, {victim}", every[-1])
    return [_on(setup, each) for each in [*outcomes, fault_outcome(every)]]


def _on(setup: HostSetup, outcome: Outcome) -> Outcome:
    outcome.figure = f"recovery, {setup.host}, {outcome.figure}"
    return outcome


def _killed(
    setup: HostSetup,
    victim: str,
    panel: Callable[..., AbstractContextManager[Stage]],
    count: int,
) -> KillResults:
    """Kill at every failpoint at least once."""
    armed = dict.fromkeys(setup.places, VICTIMS[victim])
    with panel(setup.host, armed, **setup.settings) as stage:
        run = Run(stage, setup, is_restarted=victim == "worker")
        total = max(count, len(setup.places))
        try:
            run.warm()
            run.result.runs = pairs.measure_pairs(total, run.killed, run.undisturbed)
        finally:
            run.members.clear(run.prefix)
        return run.result


class Run:
    """A sequence of creates on one panel."""

    def __init__(self, stage: Stage, setup: HostSetup, *, is_restarted: bool) -> None:
        self.stage = stage
        self.is_restarted = is_restarted
        self.members = setup.members(stage.panel)
        version = dependencies.etcd_dir(LINE).name
        self.creates = TimedCreates(stage.api, setup.host, version)
        self.places = itertools.cycle(setup.places)
        self.prefix = f"kill{os.getpid()}"
        self.names = (f"{self.prefix}-{number}" for number in itertools.count(1))
        self.result = KillResults()

    def warm(self) -> None:
        """Trigger lazy loading before timing starts."""
        for _ in range(2):
            self.undisturbed(0)

    def undisturbed(self, _: int) -> pairs.Timed:
        name = next(self.names)
        took, _ = self.stage.api.timed("/clusters/", self.creates.body(name))
        self.delete(name)
        return took, {}

    def killed(self, _: int) -> pairs.Timed:
        failpoint, name, api = next(self.places), next(self.names), self.stage.api
        body, before = self.creates.body(name), self.stage.readied()
        armed = self.stage.arm(failpoint)
        with TakeoverTimeline(
            self.stage.panel, name, armed, self.stage.readied
        ) as journey:
            began = time.monotonic()
            operation = api.rest.call("POST", "/clusters/", body)["operation"]
            api.follow(operation)
            took = time.monotonic() - began
        faults = [*journal_faults(api, operation), *self.members.faults(name, SIZE)]
        if journey.killed:
            self.recover(before)
        else:
            faults.append("nobody passed there")
            armed.unlink()
        self.result.faults += [f"{failpoint}: {fault}" for fault in faults]
        self.delete(name)
        return took, journey.spans()

    def recover(self, before: int) -> None:
        """Bring the workers back to their state before the kill."""
        if self.is_restarted:
            self.stage.restore(before)
        if self.is_restarted and self.stage.second is None:
            self.stage.start_again()
            self.undisturbed(0)
        self.stage.settle()

    def delete(self, name: str) -> None:
        api, path = self.stage.api, f"/clusters/{name}/"
        if api.rest.find(path) is None:
            return  # a failed create was rolled back
        response = api.rest.call("DELETE", f"{path}?confirm={name}&snapshot=false")
        self.members.hasten(name)
        api.follow(response["operation"])


def two_worker_outcomes(figure: str, found: KillResults) -> list[Outcome]:
    extras = found.extras()
    return [
        _outcome(figure, TWO_MEDIAN, statistics.median(extras), extras, found),
        _outcome(f"{figure}, slowest", TWO_SLOWEST, max(extras), extras, found),
    ]


def one_worker_outcomes(figure: str, found: KillResults) -> list[Outcome]:
    """Exclude the worker's restart time, which the target does not cover."""
    extras = found.extras(without=READY)
    label = f"{figure}, slowest"
    return [_outcome(label, ONE_SLOWEST, max(extras), extras, found)]


def fault_outcome(every: list[KillResults]) -> Outcome:
    faults = [fault for found in every for fault in found.faults]
    return Outcome(
        figure="creates lost or done twice",
        target=0,
        unit="faults",
        median=len(faults),
        least=len(faults),
        most=len(faults),
        count=sum(len(found.runs) for found in every),
        notes=faults,
        raw={"faults": faults},
    )


def _outcome(
    figure: str, target: float, value: float, extras: list[float], found: KillResults
) -> Outcome:
    return Outcome(
        figure=figure,
        target=target,
        unit="s",
        median=value,
        least=min(extras),
        most=max(extras),
        ours=statistics.median(pair.ours for pair in found.runs),
        theirs=statistics.median(pair.theirs for pair in found.runs),
        count=len(extras),
        notes=list(_notes(extras, found)),
        raw={"extras": extras, "pairs": [vars(pair) for pair in found.runs]},
    )


def _notes(extras: list[float], found: KillResults) -> Iterator[str]:
    yield f"median {statistics.median(extras):.2f} s"
    for name in pairs.medians([pair.parts for pair in found.runs]):
        took = sorted(p.parts[name] for p in found.runs if name in p.parts)
        middle = statistics.median(took)
        yield f"{name}: {middle:.2f} s ({took[0]:.2f} to {took[-1]:.2f})"
