"""Checks of the alerts, metrics and logs that the panel has after a sequence."""

import json
import time
from dataclasses import dataclass, field
from typing import Any

from clusters.core.alerts.rules import RuleName
from tests.scenarios.alerts.on_call import change_rule, timestamp
from tests.sequences.failures import SequenceError
from tests.sequences.steps.migration import has_unaccepted_reset
from tests.sequences.table import StepDefinition
from tests.sequences.world import World
from tests.up.panels import until

# So that the last check waits for no more than this.
METRICS_INTERVAL_SECONDS = 2
# Health checks may report a fault for this long after the step that repaired it.
_DETECTION_SECONDS = 15
_OUTAGE_RULES = {
    *(RuleName.NO_QUORUM, RuleName.CLUSTER_UNREACHABLE, RuleName.MEMBER_DOWN),
    *(RuleName.HOST_DOWN, RuleName.NETWORK_PARTITION),
}
# These end with their fault; the others may wait for a user or a retry.
_SELF_RESOLVING_RULES = {*_OUTAGE_RULES, RuleName.WRITES_REFUSED, RuleName.DATA_AT_RISK}
_OPERATION_RULES = {RuleName.OPERATION_FAILED, RuleName.OPERATION_PAUSED}
_READ_ONLY_KINDS = {"snapshot", "prove"}


@dataclass(frozen=True)
class _PlannedStep:
    """A step during which no alert of these rules may begin. Times are Unix times."""

    label: str
    began: float
    ended: float
    rules: set[RuleName]


@dataclass
class AlertTimeline:
    """The periods of planned steps on a cluster without a fault."""

    _steps: list[_PlannedStep] = field(default_factory=list)
    _faults_began: list[float] = field(default_factory=list)
    _was_sound: bool = True
    _sound_since: float = 0.0

    def record(self, world: World, row: StepDefinition, began: float) -> None:
        """Record a step that has just been checked."""
        has_failed = world.outcome.state not in ("done", "succeeded", "cancelled")
        was_off = world.step.interruption in ("reboot", "power-loss")
        is_fault = row.is_fault or has_failed or was_off
        was_sound, self._was_sound = self._was_sound, _is_sound(world)
        if is_fault or not (was_sound and self._was_sound):
            self._faults_began.append(began)
            self._sound_since = time.time() + _DETECTION_SECONDS
            return
        rules = _SELF_RESOLVING_RULES | _OPERATION_RULES
        if _READ_ONLY_KINDS.issuperset(row.kinds.split()):
            rules -= _OUTAGE_RULES  # it stops nothing, so only load can raise these
        label, began = f"{world.number} ({world.step})", max(began, self._sound_since)
        self._steps.append(_PlannedStep(label, began, time.time(), rules))

    def check(self, world: World) -> None:
        for alert in _alerts(world, "firing") + _alerts(world, "resolved"):
            if _is_about_rejection(world, alert):
                continue
            began, fired = timestamp(alert["started_at"]), timestamp(alert["fired_at"])
            # One slow probe leaves a pending alert, which a later fault may fire.
            if any(began <= fault <= fired for fault in self._faults_began):
                continue
            for step in self._steps:
                if alert["rule"] in step.rules and step.began <= began <= step.ended:
                    raise SequenceError(f"planned step {step.label} raised {alert}")


def check_monitoring(world: World, ended: float) -> None:
    """Check the logs, metrics and alerts after the step that ended at this time."""
    _check_logs(world)
    _check_metrics(world, ended)
    if _is_sound(world):
        _check_alerts_resolve(world)


def _is_sound(world: World) -> bool:
    """Return whether no fault lasts. A member that a user stopped is none."""
    return not world.is_full and set(world.down.values()) <= {"stopped"}


def _is_about_rejection(world: World, alert: Any) -> bool:
    """A step may repeat a rejected request, which alerts until the next one starts."""
    return (
        alert["rule"] == RuleName.OPERATION_FAILED
        and world.rest.get(alert["path"])["state"] == "rejected"
    )


def _alerts(world: World, state: str) -> list[Any]:
    return world.rest.get(f"/alerts/?state={state}&limit=100")["results"]


def _check_alerts_resolve(world: World) -> None:
    def firing() -> list[Any]:
        rows = _alerts(world, "firing")
        if has_unaccepted_reset(world):  # its alert rightly lasts
            rows = [row for row in rows if world.source.name not in row["clusters"]]
        return [row for row in rows if row["rule"] in _SELF_RESOLVING_RULES]

    def have_resolved() -> bool:
        rules = {row["rule"] for row in firing()}
        for rule in rules - shortened:  # an alert outlasts its cause by the hold time
            change_rule(world.rest, rule, hold_seconds=0)
        shortened.update(rules)
        return not rules

    shortened: set[str] = set()
    until(have_resolved, explain=lambda: f"the fault is repaired, but: {firing()}")


def _check_logs(world: World) -> None:
    for member in world.serving():
        _await_log_line(world, member)


def _await_log_line(world: World, member: str) -> None:
    path, answers = world.path(f"logs/?member={member}&tail=1"), []

    def has_line() -> bool:
        status, answer = world.rest.ask("GET", path)
        answers.append(answer)
        return status == 200 and bool(answer["lines"])

    until(has_line, explain=lambda: f"no log of {member}: {answers[-1]}")


def _check_metrics(world: World, ended: float) -> None:
    """Wait for a later scrape. REST rounds its time, so the database is read too."""
    rows = world.rest.rows
    query = (
        "SELECT cast(recent AS text) AS recent FROM clusters_metricscrape "
        "JOIN clusters_cluster ON id = cluster_id WHERE name = %s"
    )

    def unscraped() -> set[str]:
        return world.serving().keys() - {
            member
            for row in rows.ask(query, world.name)
            for member, values in json.loads(row["recent"]).items()
            if values["sampled_at"] > ended and values.get("memory")
        }

    until(lambda: not unscraped(), explain=lambda: f"no metrics of {unscraped()}")
    members = world.rest.get(world.path("metrics/?range=1h"))["members"]
    drawn = {row["name"] for row in members if any(row["series"]["memory_bytes"])}
    if missing := world.serving().keys() - drawn:
        raise SequenceError(f"the history has no metrics of {missing}")
