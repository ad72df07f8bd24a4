"""Why an external cluster is not backed up, verified or restored by the panel."""

from clusters.core.errors import ConflictError
from clusters.core.external.refusals import NOT_MANAGED
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.models import ExternalCluster, Operation, Snapshot
from clusters.models.operation import FAILED_STATES, OperationKind
from clusters.models.verification_hosts import choose_verification_host
from clusters.queries.texts import translate, translate_stored


def manual_restore_error(name: str, snapshot: str) -> ConflictError:
    """Return the refusal of a restore in place; `snapshot` is an ID or the name."""
    return ConflictError(
        say(
            "{name} is an external cluster, so the panel cannot replace its data.",
            name=name,
        ),
        code=NOT_MANAGED,
        advice=say(
            "Run the restore commands on its members: see the snapshot's Restore page, "
            "or etcdpanel show-restore-commands {snapshot}.",
            snapshot=snapshot,
        ),
    )


def refuse_external_restore(name: str) -> None:
    """Raise ConflictError if the cluster is external; other names pass."""
    if (
        is_dns_label(name)
        and ExternalCluster.objects.filter(cluster__name=name).exists()
    ):
        raise manual_restore_error(name, name)


def backup_warnings(cluster_uuid: str) -> tuple[str, ...]:
    """Return what keeps an external cluster from getting verified backups."""
    rows = Snapshot.objects.filter(cluster_uuid=cluster_uuid, deleted_at=None)
    newest = rows.first()
    taken = Operation.objects.filter(
        cluster__pk=cluster_uuid, kind=OperationKind.SNAPSHOT, state__in=FAILED_STATES
    )
    failed = taken.order_by("created_at").last()
    warnings = []
    if failed and (
        newest is None or newest.taken_at < failed.created_at.replace(microsecond=0)
    ):
        texts = map(translate_stored, (failed.explanation, failed.advice))
        warnings.append(" ".join(texts).strip())
    if newest is not None:
        try:
            choose_verification_host(newest)
        except ConflictError as error:
            warnings.append(f"{translate(error.text)} {translate(error.advice)}")
    return tuple(warnings)
