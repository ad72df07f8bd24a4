"""A running operation follows an edit of its host."""

from clusters.engine import wiring
from clusters.engine.operations import step_runner
from clusters.models import Host
from tests.engine.machines import add_machines, socket_of


def test_no_step_starts_with_the_previous_address(world, create, finish, monkeypatch):
    add_machines(world, zones=[""])
    corrected, execute, drivers = socket_of(world, "m1"), step_runner.execute_step, {}

    def edit_after_the_host_check(job):
        drivers[job.step.kind] = job.backends.drivers["world"]
        outcome = execute(job)
        if job.step.kind == "check_host":
            Host.objects.filter(name="world").update(address=corrected)
        return outcome

    monkeypatch.setattr(step_runner, "execute_step", edit_after_the_host_check)

    assert finish(create()).state == "succeeded"
    current = wiring.driver_for(Host.objects.get(name="world"))
    assert drivers["check_host"] is not current
    assert drivers["create_volume"] is current
