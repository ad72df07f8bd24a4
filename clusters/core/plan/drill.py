"""Plan a recovery drill."""

from dataclasses import replace

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, StepKind
from clusters.core.plan.order import in_sequence
from clusters.core.plan.restore import plan_verification
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def plan_drill(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan a test restore of a destination's newest data, and its comparison."""
    (test,) = plan_verification(spec, observed)
    fetch = say("a new panel has only the destination")
    replay = say("the change log has the writes after the snapshot")
    restore = say("etcd must start from the recovered data")
    compare = say("the backup must have the cluster's keys and values")
    return in_sequence(
        [
            replace(test, kind=StepKind.FETCH_BACKUP, host="", cause=fetch),
            replace(test, kind=StepKind.REPLAY_BACKUP, host="", cause=replay),
            replace(test, kind=StepKind.RESTORE_BACKUP, cause=restore),
            replace(test, kind=StepKind.COMPARE_BACKUP, cause=compare),
        ]
    )
