"""The steps for machines that hold two histories of the data. They change nothing."""

from collections.abc import Iterator

from clusters.core.external.data_scripts import database_script, sides_script
from clusters.core.external.incidents import IncidentKind
from clusters.core.external.manual_steps import OPENSHIFT_STEP, ManualStep
from clusters.core.external.members import ExternalMember
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.repair_machines import Machines
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_targets import RestoreTarget
from clusters.core.external.snapshots import OPENSHIFT
from clusters.core.text import say


def conflict_steps(
    kind: IncidentKind, source: RepairSource, target: RestoreTarget
) -> Iterator[ManualStep]:
    if source.application == OPENSHIFT:
        yield OPENSHIFT_STEP
        return
    yield ManualStep(
        "clients",
        say("Stop the clients that write"),
        say("Writes to the data that you give up will be lost."),
    )
    steps = QuorumRepair(source, target).steps()
    yield from (step for step in steps if step.name in {"look", "save"})
    yield from _compare(Machines(source, target))
    if kind == IncidentKind.TWO_CLUSTERS:
        text = say(
            "Each cluster may have writes that the other lacks, and etcd cannot merge "
            "them. Compare their keys: a restore raises the revision, so a higher one "
            "does not mean newer data. Stop and disable etcd on the machines of one "
            "cluster. Then take the panel's next step, which adds them to the other."
        )
    else:
        text = say(
            "Members that lost their data may have formed an empty cluster, so those "
            "that are down may have the only copy. Stop and disable etcd on the "
            "members that serve, and show these steps again. If the reset was "
            "intended, run “etcdpanel cluster accept-id {name}” instead.",
            name=source.cluster,
        )
    yield ManualStep("decide", say("Stop the members whose data you give up"), text)


def _compare(machines: Machines) -> Iterator[ManualStep]:
    source = machines.source
    silent = [n for n, m in machines.members.items() if m.id not in source.answering]
    # The other cluster's machines may not be members of this one.
    for url in source.endpoints:
        machines.members.setdefault(url, ExternalMember(id="", name="", endpoint=url))
    script = sides_script(machines.client(machines.members))
    yield ManualStep(
        "sides",
        say("Compare the members that run"),
        say("This prints the cluster ID, the revision and the key count of each."),
        machines.each(machines.ranked()[:1], lambda _: script),
    )
    if silent:
        yield ManualStep(
            "stopped",
            say("Compare the members that are stopped"),
            say(
                "This prints the revision and the key count. Older releases of etcdutl "
                "also count old revisions as keys."
            ),
            machines.each(silent, database_script),
        )
