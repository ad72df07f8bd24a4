"""The steps for machines that hold two histories of the data. They change nothing."""

from collections.abc import Iterator

from clusters.core.external.incidents import IncidentKind
from clusters.core.external.manual_steps import OPENSHIFT_STEP, ManualStep
from clusters.core.external.quorum_repair import QuorumRepair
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
