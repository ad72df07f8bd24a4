"""The steps for machines that hold two histories of the data."""

from collections.abc import Iterator

from clusters.core.external.inspection_steps import inspection_steps
from clusters.core.external.repair_machines import Machines
from clusters.core.external.service_scripts import stop_given_up_script
from clusters.core.repair.manual_steps import STOP_CLIENTS, ManualStep
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.core.text import say, sentences


def list_machines(source: RepairSource, target: RestoreTarget) -> Machines:
    """Include the other cluster's machines, which may not be members of this one."""
    machines = Machines(source, target)
    for url in source.endpoints:
        machines.add_endpoint(url)
    return machines


def conflict_steps(machines: Machines) -> Iterator[ManualStep]:
    names = list(machines.members)
    yield STOP_CLIENTS
    yield from inspection_steps(machines, names)
    text = sentences(
        say(
            "Neither a majority nor a higher revision proves that data is right, and "
            "etcd cannot merge two histories. Stop and disable etcd only where you "
            "give up the data."
        ),
        say(
            "Then get the next steps with “{command}”.",
            command=machines.format_steps_command(),
        ),
    )
    scripts = machines.each(
        names if machines.has_scripts else (),
        lambda m: stop_given_up_script(
            m, machines.urls([m.label]), machines.client([m.label])
        ),
    )
    title = say("Stop the members whose data you give up")
    yield ManualStep("decide", title, text, scripts)
