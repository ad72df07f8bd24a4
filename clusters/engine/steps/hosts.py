"""Steps that check a host or delete the cluster definition."""

from clusters.core.health.watermark import RevisionWatermark
from clusters.core.outcome import Done, Outcome
from clusters.core.preflight import PreflightResult
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.preflight import check_host
from clusters.engine.steps.base import StepHandler, evaluate_findings
from clusters.engine.steps.left_running import find_running_members
from clusters.models import Cluster, Observation, Operation
from clusters.models.operation import OperationKind


class CheckHost(StepHandler):
    """Run a host's preflight checks before the first change."""

    def observe(self, job: Job) -> tuple[PreflightResult, ...]:
        return tuple(check_host(job.spec, job.step.host, job.backends))

    def evaluate(
        self, job: Job, observed: tuple[PreflightResult, ...]
    ) -> Outcome | None:
        return evaluate_findings(observed, job.accepted)


class ForgetCluster(StepHandler):
    """Delete the definition and its ports; the journal does so with the result."""

    def observe(self, job: Job) -> dict[str, str]:
        """Return the members that a delete has left running."""
        deletes = Operation.objects.filter(pk=job.operation, kind=OperationKind.DELETE)
        return find_running_members(job) if deletes.exists() else {}

    def evaluate(self, job: Job, observed: dict[str, str]) -> Outcome | None:
        if not job.spec.is_managed:
            return Done(message=say("the endpoints and credentials were deleted"))
        # Members left on an unreachable host are later compared with this revision.
        last = Observation.objects.filter(cluster__name=job.spec.name).first()
        reached = RevisionWatermark.from_facts(last.cluster_facts if last else {})
        result: dict[str, object] = {"revision": reached.highest_revision}
        if observed:
            result["running"] = observed
        # The labels of adopted members name no operation of this panel.
        cluster = Cluster.objects.filter(name=job.spec.name).first()
        if cluster and (adopted := cluster.adopted.get("objects")):
            result["adopted"] = adopted
        message = say("the configuration was deleted and its ports released")
        operation = Operation.objects.get(pk=job.operation)
        is_handed_over = operation.kind == OperationKind.DISCONNECT
        if operation.is_hand_over:
            message = say("the configuration was deleted; the ports stay reserved")
        if cluster and (is_handed_over or cluster.epoch):  # see get_handed_over_uuids
            result["cluster_uuid"] = str(cluster.pk)
            result["is_handed_over"] = is_handed_over
        return Done(message=message, result=result)
