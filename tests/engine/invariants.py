"""Invariants that fault injection tests check, whatever has happened."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from django.db import connection, transaction

from clusters.core.names import LABEL
from clusters.engine import wiring
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Event, Member, Operation, PortLease, StepRecord
from clusters.models.operation import ACTIVE_STATES

FINAL_EVENT_PREFIX = "operation_"


def check_invariants(world):
    """Check the invariants that hold between any two slices of work."""
    assert_one_instance_per_member(world)
    assert_no_orphans(world)
    assert_ports_allocated_once()
    assert_logs_complete()
    assert_no_repeated_calls(world)
    assert_no_internal_errors()
    assert_actors_recorded()


def check_idle_invariants(world):
    """Check all invariants, including those that need all operations to be over."""
    check_invariants(world)
    assert_operations_ended_in_time()
    assert_healthy_clusters_serve()


def assert_one_instance_per_member(world):
    hashes = Counter(
        (labels.get(f"{LABEL}.cluster"), labels.get(f"{LABEL}.member"))
        for labels in world.labels()["instances"].values()
        if f"{LABEL}.member" in labels
    )
    assert max(hashes.values(), default=1) == 1, hashes


def assert_no_orphans(world):
    """Assert that every object belongs to a cluster or an active operation."""
    known = {
        *Cluster.objects.values_list("name", flat=True),
        *Operation.objects.filter(state__in=ACTIVE_STATES).values_list(
            "cluster_name", flat=True
        ),
    }
    orphans = [
        (kind, name)
        for kind, things in world.labels().items()
        for name, labels in things.items()
        if labels.get(f"{LABEL}.cluster", "") not in known
    ]
    assert not orphans, orphans


@contextmanager
def consistent_read() -> Iterator[None]:
    """Read from one database snapshot.

    Otherwise a killed worker's last commit may become visible between two reads.
    """
    with transaction.atomic():
        if connection.vendor == "postgresql":
            with connection.cursor() as cursor:
                cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        yield


@consistent_read()
def assert_ports_allocated_once():
    """Assert that port leases match the ports of existing members exactly."""
    allocated = list(PortLease.objects.values_list("host", "port", "member"))
    wanted = [
        (host, port, pk)
        for pk, host, *ports in Member.objects.values_list(
            "pk", "host", "client_port", "peer_port"
        )
        for port in ports
    ]
    assert sorted(allocated) == sorted(wanted)
    assert len({(host, port) for host, port, _ in allocated}) == len(allocated)


@consistent_read()
def assert_logs_complete():
    """Assert that events count up from 1 and a final event comes once, last."""
    lines: dict[object, list[tuple[int, str]]] = {}
    rows = Event.objects.order_by("operation", "number")
    for pk, number, code in rows.values_list("operation", "number", "code"):
        lines.setdefault(pk, []).append((number, code))
    for operation in Operation.objects.all():
        events = lines.get(operation.pk, [])
        assert [number for number, _ in events] == list(range(1, len(events) + 1))
        assert operation.last_event == len(events), (
            operation,
            operation.last_event,
            events,
        )
        ends = [code for _, code in events if code.startswith(FINAL_EVENT_PREFIX)]
        expected = (
            [f"{FINAL_EVENT_PREFIX}{operation.state}"] if operation.is_over else []
        )
        assert ends == expected, (operation, events)
        assert not ends or events[-1][1] == ends[0], (operation, events)


def assert_no_repeated_calls(world):
    """Assert that no labeled call was repeated within one operation and fence."""
    done = Counter(
        (call["verb"], call["target"], call["operation"], call["fence"])
        for call in world.calls()
        if call["outcome"] == "done" and call["operation"]
    )
    assert max(done.values(), default=1) == 1, done.most_common(1)


def assert_no_internal_errors():
    errored = Operation.objects.filter(state="errored")
    assert not errored.exists(), [
        (str(operation), operation.evidence) for operation in errored
    ]


def assert_actors_recorded():
    """Assert that each log starts with its requester or the panel's reason."""
    for operation in Operation.objects.all():
        first = operation.events.order_by("number").first()
        assert first is not None, operation
        is_own = operation.via == "panel"
        assert first.code.endswith("_needed" if is_own else "asked"), operation
        assert operation.actor_name


def assert_healthy_clusters_serve():
    """Assert that all members of healthy clusters serve linearizable reads."""
    for cluster in Cluster.objects.filter(observation__status="healthy"):
        spec = cluster.to_spec()
        reports = probe_members(spec, wiring.build_backends(spec))
        assert all(report.serves for report in reports.values()), cluster
        assert cluster.observation.facts["serving"] == spec.size


def assert_operations_ended_in_time():
    for operation in Operation.objects.all():
        assert operation.is_over, operation
        in_time = (
            operation.deadline is None or operation.finished_at <= operation.deadline
        )
        assert in_time, operation
        assert not operation.owner, operation


def assert_no_unrequested_data_loss(before, world, by_hand):
    """Assert that only deletes, clean-ups and rollbacks removed volumes.

    Return the remaining volumes.
    """
    now = set(world.labels()["volumes"])
    for volume in before - now - by_hand:
        removals = StepRecord.objects.filter(
            kind__in=("remove_volume", "remove_old_data"), started_at__isnull=False
        ).select_related("operation")
        requested = [
            step
            for step in removals
            if (step.operation.kind in {"delete", "clean_up"} or step.rollback)
            and volume.startswith(step.operation.cluster_name)
        ]
        assert requested, volume
    return now
