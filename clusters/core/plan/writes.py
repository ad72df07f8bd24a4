"""The final step of operations after which a cluster must accept writes."""

from clusters.core.plan import Step, StepKind
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def verify_writes(spec: ClusterSpec) -> Step:
    """Disarm obsolete alarms, then make a test write.

    Plan it after all other steps. A failure then rolls nothing back: the change is
    applied, and the error names what still blocks writes.
    """
    cause = say("the cluster must accept writes")
    return Step(kind=StepKind.VERIFY_WRITES, target=spec.name, cause=cause)
