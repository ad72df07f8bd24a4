"""The recommended next action for each cluster that needs one."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta

from django.db.models import OuterRef, Prefetch, Q, QuerySet, Subquery
from django.db.models.functions import Now

from clusters.core.health.watermark import RevisionWatermark
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    ObservedVoter,
    RecommendedAction,
)
from clusters.core.recommendations.cluster import needs_action, recommend_action
from clusters.core.spec import BY_REGISTRY, Role
from clusters.core.text import say
from clusters.models import Cluster, Member, Operation
from clusters.models.operation import READ_ONLY_KINDS, OperationKind, OperationState
from clusters.queries.health.summaries import HealthSummaryView
from clusters.queries.texts import translate

# The period within which the number of automatic repairs is limited.
_REPAIR_WINDOW = timedelta(minutes=10)
_NO_WORKER = RecommendedAction(
    offer=ActionKind.NOTHING, words=say("Check that the panel's worker is running")
)


@dataclass(frozen=True, kw_only=True, slots=True)
class RecommendedActionView:
    """The next step, with `words` as a short phrase in the active language.

    `offer` tells a page which button or link to show. `operation` is the one to watch
    or retry, and `member` the member concerned. `fallback` is the offer for a host that
    is gone for good.
    """

    offer: str
    words: str
    does: str = ""
    commands: tuple[str, ...] = ()
    member: str = ""
    operation: str = ""
    quota: int | None = None
    fallback: str = ""


def recommended_actions(
    summaries: Mapping[str, HealthSummaryView], running: Mapping[str, Operation]
) -> dict[str, RecommendedActionView]:
    """Return the actions by cluster name, omitting clusters that need none."""
    # A snapshot does not change the cluster and blocks no other action.
    running = {n: op for n, op in running.items() if op.kind not in READ_ONLY_KINDS}
    recommended = {
        name: _to_view(_NO_WORKER, "")
        for name, summary in summaries.items()
        if summary.is_out_of_date
    }
    unhealthy = [
        n
        for n, summary in summaries.items()
        if needs_action(summary.state, summary.code) or n in running
    ]
    return (
        recommended | dict(_recommend(_load_clusters(unhealthy), summaries, running))
        if unhealthy
        else recommended
    )


def _recommend(
    unhealthy: Iterable[Cluster],
    summaries: Mapping[str, HealthSummaryView],
    running: Mapping[str, Operation],
) -> Iterator[tuple[str, RecommendedActionView]]:
    clusters = list(unhealthy)
    newest = Operation.objects.in_bulk([vars(c)["newest"] for c in clusters])
    history = _history(clusters)
    for cluster in clusters:
        last = newest.get(vars(cluster)["newest"])
        situation = _situation(cluster, summaries[cluster.name], last, history)
        found = recommend_action(situation)
        if found is not None:
            operation = running.get(cluster.name, last)
            yield cluster.name, _to_view(found, str(operation.pk) if operation else "")


def _to_view(action: RecommendedAction, operation: str) -> RecommendedActionView:
    return RecommendedActionView(
        offer=action.offer.value,
        words=translate(action.words),
        does=translate(action.does),
        commands=action.commands,
        member=action.member,
        operation=operation,
        quota=action.quota,
        fallback=action.fallback.value if action.fallback else "",
    )


def _load_clusters(names: list[str]) -> QuerySet[Cluster]:
    newest = Operation.objects.filter(cluster_name=OuterRef("name"))
    newest = newest.exclude(kind__in=READ_ONLY_KINDS)
    members = Member.objects.select_related("host__observation", "observation")
    return (
        Cluster.objects.filter(name__in=names)
        .select_related("observation", "external")
        .annotate(
            newest=Subquery(newest.order_by("-created_at", "-pk").values("pk")[:1])
        )
        .prefetch_related(Prefetch("members", members.order_by("ordinal")))
    )


def _history(clusters: Iterable[Cluster]) -> Counter[tuple[str, str, bool]]:
    """Count each cluster's creates and recent repairs, by success or failure."""
    recent = Q(kind=OperationKind.REPAIR, created_at__gt=Now() - _REPAIR_WINDOW)
    rows = Operation.objects.filter(
        Q(kind=OperationKind.CREATE) | recent, cluster__in=clusters
    )
    records = rows.values_list("cluster_name", "kind", "state", "code")
    return Counter(
        (name, kind, state == OperationState.SUCCEEDED or code == WRITES_BLOCKED)
        for name, kind, state, code in records
    )


def _situation(
    cluster: Cluster,
    summary: HealthSummaryView,
    last: Operation | None,
    history: Counter[tuple[str, str, bool]],
) -> ClusterSituation:
    name, observation = cluster.name, getattr(cluster, "observation", None)
    facts = observation.facts if observation else {}
    is_primary = summary.code not in {note.code for note in summary.notes}
    found = facts.get("found_id", "")
    never_created = (
        history[name, OperationKind.CREATE, False]
        and not history[name, OperationKind.CREATE, True]
    )
    return ClusterSituation(
        spec=cluster.to_spec(cluster.members.all()),
        state=summary.state,
        code=summary.code if is_primary else "",
        commands=summary.commands,
        voters=tuple(_voter(m) for m in cluster.members.all() if _votes(m)),
        is_paused=cluster.hands_off,
        has_formed=bool(cluster.adopted) or not never_created,
        can_accept=found not in {"", cluster.etcd_id}
        or RevisionWatermark.from_facts(facts).went_back,
        wants_login=summary.wants_login,
        lacks_credentials=summary.is_shut_out,
        is_read_only=not (cluster.is_managed or cluster.external.allows_maintenance),
        running=last.kind if last and not last.is_over else "",
        is_held=last is not None and last.paused_at is not None,
        unfinished=_retryable_kind(cluster, last),
        divergent_member=next(iter(facts.get("odd", ())), ""),
        corrupt_member=next(iter(facts.get("corrupt", ())), ""),
        proposed_quota=facts.get("proposed_quota"),
        repairs=history[name, OperationKind.REPAIR, True]
        + history[name, OperationKind.REPAIR, False],
    )


def _votes(member: Member) -> bool:
    return member.role != Role.PROXY and member.counts


def _voter(member: Member) -> ObservedVoter:
    observation, host = getattr(member, "observation", None), member.host
    facts = observation.facts if observation else {}
    host_observation = getattr(host, "observation", None)
    return ObservedVoter(
        spec=member.to_spec(),
        status=observation.status if observation else "",
        serves=bool(facts.get("serves")),
        cause=facts.get("cause", ""),
        is_host_usable=host_observation is None or host_observation.status == "usable",
    )


def _retryable_kind(cluster: Cluster, last: Operation | None) -> str:
    """Return the kind of the last operation if it can be retried, else "".

    A create that used a discovery token cannot be, because tokens are single-use.
    """
    if last is None or not last.is_over or last.state == OperationState.SUCCEEDED:
        return ""
    if last.kind == OperationKind.CREATE and cluster.bootstrap in BY_REGISTRY:
        return ""
    is_idle_delete = last.kind == OperationKind.DELETE and not last.touched
    return "" if is_idle_delete else last.kind
