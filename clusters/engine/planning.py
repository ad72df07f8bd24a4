"""Compute the plan once and freeze it, before the first side effect."""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.identity import known_id
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan
from clusters.core.plan.discovery import DNS_PIN
from clusters.core.spec import ClusterSpec
from clusters.engine import wiring
from clusters.engine.held_data import with_data
from clusters.engine.job import Tools
from clusters.engine.journal import Journal
from clusters.engine.moving import settle_moved
from clusters.engine.observe import observe
from clusters.engine.ports import settle_newcomers, settle_ports
from clusters.engine.subnets import settle_subnet
from clusters.engine.tickets import keep_definition, with_fresh_token
from clusters.models import Cluster, StepRecord


class _ChangedError(Exception):
    """The definition is not the one that the plan was made for."""


def freeze_plan(journal: Journal) -> None:
    """Look, plan, and write the plan down; later slices only read it.

    When the definition changes meanwhile, all of it is done again.
    """
    operation = journal.operation
    if operation.cluster is None and "spec" in operation.request:
        _freeze_alone(journal, ClusterSpec.from_json(operation.request["spec"]))
        return
    while True:
        with suppress(_ChangedError):
            _freeze(journal)
            return


def _freeze(journal: Journal) -> None:
    operation = journal.operation
    if operation.cluster is None:
        raise RuntimeError("an operation without a cluster has nothing to plan")
    operation.cluster.refresh_from_db()
    generation = operation.cluster.generation
    asked = operation.cluster.to_spec()
    tools = wiring.tools_for(asked)
    if operation.rules.rollback:
        with suppress(BackendError):  # the check of the host says it
            asked = settle_newcomers(journal, operation.cluster, asked, tools)
    spec = operation.rules.target(asked, operation.request)
    if operation.request.get("places"):  # some members go to another host
        tools = wiring.tools_for(spec)
        spec = settle_moved(operation.cluster, spec, tools)
    seen = observe(spec, tools)
    if operation.rules.has_data:
        seen = with_data(operation.cluster, spec, tools, seen)
    if operation.rules.rolls_back:
        spec = _settled(journal, operation.cluster, seen, tools)
    plan = operation.rules.planner(spec, seen)

    def settle() -> None:
        rows = Cluster.objects.select_for_update().filter(generation=generation)
        if not rows.filter(operations=operation).exists():
            raise _ChangedError
        keep_definition(operation, asked, spec)

    _write(journal, frozen(spec, seen, plan) | {"generation": generation}, plan, settle)


def _freeze_alone(journal: Journal, asked: ClusterSpec) -> None:
    """What is of no cluster says itself where it takes place."""
    rules, request = journal.operation.rules, journal.operation.request
    spec = rules.target(asked, request)
    seen = observe(spec, wiring.tools_for(spec))
    plan = rules.planner(spec, seen)
    _write(journal, frozen(spec, seen, plan), plan, lambda: None)


def _write(
    journal: Journal, content: dict[str, Any], plan: Plan, settle: Callable[[], None]
) -> None:
    operation = journal.operation
    records = [
        StepRecord.of(operation, number, step, rollback=False)
        for number, step in enumerate(plan)
    ]
    limit = timedelta(minutes=operation.rules.deadline_minutes)
    journal.freeze(content, records, limit, settle)


def _settled(
    journal: Journal, cluster: Cluster, seen: ObservedCluster, tools: Tools
) -> ClusterSpec:
    """The definition with its own token, and with free ports and a free subnet.

    If an engine becomes unreachable meanwhile, the check of its host reports it.
    """
    spec = cluster.to_spec()
    if is_new(seen):
        with suppress(BackendError):
            spec = settle_ports(journal, cluster, spec, tools)
        with suppress(BackendError):
            spec = settle_subnet(cluster, spec, tools)
    operation = journal.operation
    return operation.rules.target(with_fresh_token(spec), operation.request)


def is_new(seen: ObservedCluster) -> bool:
    """Nothing of it is there yet, and every host answered."""
    return all(host.facts.usable and not host.instances for host in seen.hosts.values())


def frozen(spec: ClusterSpec, seen: ObservedCluster, plan: Plan) -> dict[str, Any]:
    """The plan as it is kept: definition, pinned images, identities and steps."""
    return {
        "spec": spec.as_json(),
        "images": pinned(seen),
        "member_ids": {
            member.name: known_id(spec.member_id(member)) for member in spec.voters
        },
        "cluster_id": known_id(spec.predicted_cluster_id()),
        "steps": [step.as_json() for step in plan],
    }


def pinned(seen: ObservedCluster) -> dict[str, str]:
    """The images that are there, by host."""
    hosts = seen.hosts.values()
    images = {host.name: host.image.pinned for host in hosts if host.image}
    there = (host.dns_image or host.old_dns_image for host in hosts)
    dns = [image.pinned for image in there if image]
    return images | ({DNS_PIN: dns[0]} if dns else {})
