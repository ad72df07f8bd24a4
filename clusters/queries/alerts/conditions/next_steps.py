"""Add a cluster's recommended action, with its command, to an alert's advice."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from clusters.core.health.host_verdict import judge_host
from clusters.core.recommendations.action import (
    OVERRIDING_ACTIONS,
    ActionKind,
    RecommendedAction,
)
from clusters.core.recommendations.requests import describe_action
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.queries.alerts.conditions.context import Context
from clusters.queries.alerts.conditions.observed import ObservedCluster
from clusters.queries.recommendations.next_steps import find_next_steps

# Rules are evaluated every second, and a guard plans a whole operation. A step is
# found again when the health summary or a host's status changes, and otherwise after
# this time.
_REUSE_SECONDS = 30
# Further clusters get theirs in the following evaluations.
_MAX_PER_EVALUATION = 25

# The state for which a step was found, and the step, by cluster ID
_known: dict[str, tuple[str, RecommendedAction | None]] = {}


def with_next_steps(
    context: Context, clusters: Sequence[ObservedCluster]
) -> list[ObservedCluster]:
    """Return the clusters with a `step`, which is found when an alert first needs one.

    Most outages are planned and raise no alert.
    """
    states = {c.scope: _describe_state(c) for c in clusters if c.is_fresh}
    for scope, (state, _) in _known.copy().items():
        if scope not in states or not state.startswith(states[scope]):
            _known.pop(scope, None)
    find_steps = cache(partial(_find_steps, context, clusters, states))
    return [replace(cluster, find_steps=find_steps) for cluster in clusters]


def _find_steps(
    context: Context, clusters: Sequence[ObservedCluster], states: Mapping[str, str]
) -> dict[str, RecommendedAction | None]:
    period = int(context.now.timestamp()) // _REUSE_SECONDS
    known = _known.copy()
    due = [
        cluster
        for cluster in sorted(clusters, key=lambda cluster: cluster.scope in known)
        if cluster.is_fresh
        and known.get(cluster.scope, ("",))[0] != f"{states[cluster.scope]}{period}"
    ][:_MAX_PER_EVALUATION]
    found = find_next_steps([cluster.row.name for cluster in due]) if due else {}
    for cluster in due:
        state = f"{states[cluster.scope]}{period}"
        known[cluster.scope] = state, found.get(cluster.row.name)
    _known.update(known)
    return {scope: step for scope, (_, step) in known.items()}


def _describe_state(cluster: ObservedCluster) -> str:
    summary = [cluster.facts.get(key) for key in ("code", "why", "do")]
    hosts = {v.host_id: v.is_host_usable for v in cluster.voters}
    verdicts = {v.name: judge_host([v.facts]).name for v in cluster.voters}
    state = [cluster.row.generation, cluster.change is None, summary, hosts, verdicts]
    return json.dumps(state, sort_keys=True)


def add_command(cluster: ObservedCluster, advice: Text) -> Text:
    """Return the advice with the command that carries out the cluster's next step."""
    step = cluster.step
    if step is None:
        return advice
    if step.offer in OVERRIDING_ACTIONS:
        return describe_action(step)
    if step.request is not None and step.offer == ActionKind.WATCH:
        return join_sentences(describe_action(step), advice)
    if step.offer == ActionKind.ACCEPT:
        advice = join_sentences(advice, step.does)  # says what the command is for
    if step.request is not None and step.offer != ActionKind.HOSTS:
        command = step.request.command
        return join_sentences(advice, say("Run: {command}", command=command))
    is_on_machines = step.host or step.offer == ActionKind.REPAIR_COMMANDS
    return join_sentences(advice, describe_action(step)) if is_on_machines else advice


def fallback_command(cluster: ObservedCluster) -> Text:
    """Return the command for the case that the cluster's host is gone for good."""
    if cluster.step is None or cluster.step.fallback_request is None:
        return NOTHING
    command = cluster.step.fallback_request.command
    return say("For {name}: {command}.", name=cluster.row.name, command=command)
