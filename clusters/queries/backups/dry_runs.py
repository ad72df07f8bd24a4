"""The steps of a restore in place or a recovery, and the writes that it would lose."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from clusters.core.backups.revisions import MARGIN
from clusters.core.errors import Problem
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.members.client_impact import (
    ClientFacts,
    ClientImpact,
    find_client_impact,
)
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.plan import Plan
from clusters.core.plan.restore import PRE_RESTORE_DATA_DAYS
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, join_sentences, say
from clusters.core.tls_state import TlsMode
from clusters.models import Cluster, Snapshot
from clusters.models.operation import OperationKind
from clusters.queries.backups.recovery_preview import RecoveryView
from clusters.queries.backups.replacement import RestoredData, replacement_warnings
from clusters.queries.backups.restore_preview import RestorePreview
from clusters.queries.backups.restore_validation import (
    in_place_problems,
    unreachable_host_problems,
)
from clusters.queries.backups.stored_data import snapshot_warnings
from clusters.queries.backups.undo import save_pre_restore_request
from clusters.queries.cluster_rows import find_cluster, observed_facts
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.members.client_notes import translate_notes
from clusters.queries.members.replace import assumed_state
from clusters.queries.provisioning.previews import PlannedStep, planned_step
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class InPlacePreview(RestorePreview):
    """The cluster that a restore in place would change, as of its last health check.

    `lost_revisions` is None if the cluster's revision is unknown, has gone back, or was
    raised by a restore since the snapshot.
    `steps` is empty if one of the `problems` cannot be accepted.
    """

    snapshot: str
    revision: int
    lost_revisions: int | None
    lost: str
    steps: tuple[PlannedStep, ...]
    problems: tuple[Problem, ...]


def snapshot_in_place_problems(
    cluster: Cluster, row: Snapshot, keys_now: int | None
) -> Iterator[Problem]:
    """Yield all problems, for the preview and the restore alike."""
    yield from in_place_problems(cluster, row)
    yield from unreachable_host_problems(cluster)
    yield from replacement_warnings(cluster, RestoredData.of(row), keys_now)
    yield from snapshot_warnings(row, keys_now)


def in_place_preview(
    cluster: Cluster, row: Snapshot, keys_now: int | None
) -> InPlacePreview:
    """Describe the restore of one of the cluster's own snapshots."""
    spec = cluster.to_spec()
    problems = tuple(snapshot_in_place_problems(cluster, row, keys_now))
    is_planned = all(problem.can_accept for problem in problems)
    request = {"snapshot": row.key}
    lost_revisions = _count_lost(cluster, row.revision)
    has_tls = spec.tls.mode != TlsMode.OFF
    first = say(
        "All writes after {when} UTC (revision {revision}) would be lost.",
        when=f"{row.taken_at:%Y-%m-%d %H:%M:%S}",
        revision=row.revision,
    )
    tls_note = say("The CAs and client certificates stay the same.")
    return InPlacePreview(
        keys_now=keys_now,
        keys_afterwards=row.manifest["keys"],
        name=spec.name,
        size=spec.size,
        version=spec.version,
        hosts=spec.hosts,
        cas="same" if has_tls else "none",
        tls_note=translate(tls_note) if has_tls else "",
        snapshot=str(row.pk),
        revision=row.revision,
        lost_revisions=lost_revisions,
        lost=translate(_describe_loss(first, lost_revisions)),
        steps=_plan(cluster, OperationKind.RESTORE, request) if is_planned else (),
        problems=problems,
    )


def recovery_steps(found: RecoveryView) -> tuple[PlannedStep, ...]:
    """Return the steps of a recovery; none if it would be refused."""
    if not all(problem.can_accept for problem in found.problems):
        return ()
    return _plan(find_cluster(found.cluster), OperationKind.RECOVER, found.request)


def recovery_notes(found: RecoveryView, *, raises: bool = True) -> tuple[str, ...]:
    """Return what clients must do after a recovery; nothing if it would be refused."""
    if not all(problem.can_accept for problem in found.problems):
        return ()
    request = {**found.request, "raise_revision": raises}
    cluster = find_cluster(found.cluster)
    return translate_notes(restore_impact(cluster, OperationKind.RECOVER, request))


def restore_notes(name: str, *, raises: bool = True) -> tuple[str, ...]:
    """Return what clients must do after a restore in place or an undo, of any data."""
    request = {"raise_revision": raises}
    impact = restore_impact(find_cluster(name), OperationKind.RESTORE, request)
    return translate_notes(impact)


def restore_impact(
    cluster: Cluster, kind: OperationKind, request: Mapping[str, Any]
) -> ClientImpact:
    facts = ClientFacts(machines=host_candidates())
    target, plan = _build_plan(cluster, kind, request)
    return find_client_impact(kind, cluster.to_spec(), target, plan, facts)


def _plan(
    cluster: Cluster, kind: OperationKind, request: Mapping[str, Any]
) -> tuple[PlannedStep, ...]:
    return tuple(map(planned_step, _build_plan(cluster, kind, request)[1]))


def _build_plan(
    cluster: Cluster, kind: OperationKind, request: Mapping[str, Any]
) -> tuple[ClusterSpec, Plan]:
    """Plan as if every member that stays on its host were running.

    The worker plans again after it has inspected the hosts.
    """
    spec, rules = cluster.to_spec(), OPERATIONS[kind]
    target = rules.target(spec, {**save_pre_restore_request(cluster), **request})
    new_hosts = set(target.hosts) - set(spec.hosts)
    observed = assumed_state(target, spec.members, new_hosts=new_hosts)
    return target, rules.planner(target, observed)


def discarded_writes_warning(cluster: Cluster, revision: int) -> Problem:
    first = say(
        "All writes after revision {revision} would be lost.", revision=revision
    )
    text = _describe_loss(first, _count_lost(cluster, revision))
    code = "writes_discarded"
    return Problem(
        field="accept", code=code, text=text, can_accept=True, is_advisory=True
    )


def _count_lost(cluster: Cluster, revision: int) -> int | None:
    reached = RevisionWatermark.from_facts(observed_facts(cluster))
    difference = reached.revision - revision
    return difference if 0 <= difference < MARGIN and not reached.went_back else None


def _describe_loss(first: Text, lost_revisions: int | None) -> Text:
    sentences = [
        first,
        say("Their number is unknown.")
        if lost_revisions is None
        else say(
            "Revisions since then, at the last health check: {count}.",
            count=lost_revisions,
        ),
        say(
            "The current data is saved first, so the restore can be undone for {days} "
            "days.",
            days=PRE_RESTORE_DATA_DAYS,
        ),
    ]
    return join_sentences(*sentences)
