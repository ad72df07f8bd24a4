"""Helpers for tests that move members between fake machines."""

from clusters import actions, queries
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Host, Operation
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.engine.machines import add_machines


def add_targets(world, count):
    """Give the host `world` the address 10.0.0.100, and add the hosts m1, m2, …"""
    Host.objects.filter(name="world").update(advertise_address="10.0.0.100")
    add_machines(world, ("",) * count)


def request_move(member="", *, name="a", accept=("no_tls",), confirm="", **fields):
    """Request a move of the member, or without one, a spread."""
    wanted = ChangeRequest(kind="move", member=member, **fields)
    return actions.change_members(ACTOR, name, wanted, accept=accept, confirm=confirm)


def run_to_pause(operation):
    """Run an operation until it pauses or ends, and return its progress."""
    for _ in range(200):
        if not dispatch.advance_operation(operation.pk):
            rows = Operation.objects.filter(pk=operation.pk)
            rows.update(next_run_at=operation.created_at)
        operation.refresh_from_db()
        if operation.is_over or operation.paused_at:
            return queries.operation_progress(operation.pk)
    raise AssertionError(f"{operation} neither pauses nor ends")


def run_through_pauses(operation):
    """Run an operation to its end, resuming it whenever it pauses."""
    while not (progress := run_to_pause(operation)).is_over:
        actions.resume_operation(ACTOR, operation.pk)
    return progress


def get_layout(name="a"):
    """Return the host of each member."""
    return {m.name: m.host for m in Cluster.objects.get(name=name).to_spec().members}
