"""The recommended next action for each cluster that needs one."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial

from django.db.models import Exists, OuterRef, Prefetch, Q, QuerySet, Subquery
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.backups.retention import SAFETY_SECONDS
from clusters.core.cluster_finding import Severity
from clusters.core.epochs import PanelState
from clusters.core.errors import Problem
from clusters.core.external.incidents import find_incident
from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.host_verdict import KEEPS_FAILING
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.observed import HostFacts
from clusters.core.provisioning.dependents import VOLUME_IN_USE
from clusters.core.recommendations.action import (
    OVERRIDING_ACTIONS,
    ActionKind,
    ClusterSituation,
    HostTrouble,
    ObservedVoter,
    PanelRequest,
    RecommendedAction,
)
from clusters.core.recommendations.cluster import needs_action, recommend_action
from clusters.core.recommendations.requests import describe_action, describe_fallback
from clusters.core.spec import BY_REGISTRY, Role
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.models import Cluster, Host, Member, Operation, Snapshot
from clusters.models.backups.history import load_history
from clusters.models.clusters.repair_limit import REPAIR_WINDOW, repairs_count_since
from clusters.models.clusters.stopped import has_expired_ca
from clusters.models.guards.panel_state import get_panel_state, inactive_installation
from clusters.models.operation import READ_ONLY_KINDS, OperationKind, OperationState
from clusters.queries.advice.isolation import isolated
from clusters.queries.advice.space import judge_spaces, load_space_facts
from clusters.queries.advice.views import FindingView
from clusters.queries.cluster_rows import ClusterRow, active_operations, observed_facts
from clusters.queries.health.recommended_actions import (
    RecommendedActionView,
    RequestView,
)
from clusters.queries.health.summaries import (
    IS_FRESH,
    HealthSummaryView,
    get_health_summary,
)
from clusters.queries.hosts.cluster_hosts import ClusterHosts
from clusters.queries.recommendations.guards import Guards
from clusters.queries.texts import translate

_HEALTH_REFUSALS = {
    "address_not_here",
    "breaks_quorum",
    "last_member",
    "member_down",
    "member_lost",
    "member_not_running",
    "member_running",
    "no_quorum",
    "other_member_down",
}
_NO_WORKER = RecommendedAction(
    offer=ActionKind.NOTHING, words=say("Check that the panel's worker is running")
)


def recommended_actions(
    rows: Collection[ClusterRow],
    running: Mapping[str, Operation],
    *,
    only_words: bool = False,
) -> dict[str, RecommendedActionView]:
    """Return the actions by cluster name, omitting clusters that need none.

    `only_words` saves validating the fallbacks, on which the words do not depend.
    """
    summaries = {row.name: row.verdict for row in rows}
    short = {row.name for row in rows if row.shortage}
    found = _recommend(summaries, running, short, only_words=only_words)
    return {
        row.name: _for_finding(row.findings[0])
        for row in rows
        if row.verdict.state == ClusterState.HEALTHY
        and any(one.severity == Severity.CRITICAL for one in row.findings)
    } | {name: _to_view(action, operation) for name, action, operation in found}


def _for_finding(finding: FindingView) -> RecommendedActionView:
    """Return a step without a request: a person decides on certificates and backups."""
    remedy = finding.remedies[0]
    return RecommendedActionView(
        offer=ActionKind.TYPE.value,
        words=remedy.text,
        commands=remedy.commands,
        finding=finding.code,
        remedy=remedy.kind,
    )


def with_next_step(
    summary: HealthSummaryView, step: RecommendedActionView | None
) -> HealthSummaryView:
    """Replace a health check's advice where the guards have refused it."""
    if step is None or step.offer not in OVERRIDING_ACTIONS:
        return summary
    return replace(summary, do=translate(say("{action}.", action=step.words)))


def find_next_steps(names: Collection[str]) -> dict[str, RecommendedAction]:
    """Return the untranslated steps by cluster name, for alerts and refusals."""
    running = active_operations(set(names))
    rows = Cluster.objects.filter(name__in=names).select_related("observation")
    summaries = {
        cluster.name: get_health_summary(cluster, running.get(cluster.name))
        for cluster in rows.annotate(is_fresh=IS_FRESH)
    }
    return {name: action for name, action, _ in _recommend(summaries, running)}


def with_advice(name: str, problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Add the cluster's next step to the first refusal that its health causes."""
    found = list(problems)
    for index, problem in enumerate(found):
        if problem.code in _HEALTH_REFUSALS and not problem.can_accept:
            if step := find_next_steps([name]).get(name):
                advice = say("Next step: {advice}", advice=describe_action(step))
                found[index] = replace(
                    problem, text=join_sentences(problem.text, advice)
                )
            break
    return tuple(found)


def _recommend(
    summaries: Mapping[str, HealthSummaryView],
    running: Mapping[str, Operation],
    short_of_space: Collection[str] = (),
    *,
    only_words: bool = False,
) -> Iterator[tuple[str, RecommendedAction, str]]:
    """Yield each cluster's name, action and operation."""
    # A snapshot does not change the cluster and blocks no other action.
    running = {n: op for n, op in running.items() if op.kind not in READ_ONLY_KINDS}
    unhealthy = []
    for name, summary in summaries.items():
        is_needed = name in running or name in short_of_space
        if is_needed or needs_action(summary.state, summary.code):
            unhealthy.append(name)
        elif summary.is_out_of_date:
            yield name, _NO_WORKER, ""
    if not unhealthy:
        return
    clusters = list(_load_clusters(unhealthy))
    newest = Operation.objects.in_bulk([vars(c)["newest"] for c in clusters])
    history, guards = _history(clusters), Guards(checks_fallbacks=not only_words)
    short = [
        c
        for c in clusters
        if c.name in short_of_space or summaries[c.name].code in SPACE_CODES
    ]
    space = load_space_facts(c for c, _ in isolated(judge_spaces, short))
    is_inactive = any(vars(c)["is_panel_inactive"] for c in clusters)
    panel = get_panel_state() if is_inactive else PanelState()
    for cluster in clusters:
        last = newest.get(vars(cluster)["newest"])
        situation = _situation(cluster, summaries[cluster.name], last, history)
        situation = replace(situation, space=space.get(cluster))
        if situation.code == IssueCode.DATA_RESET and not only_words:
            snapshot = _find_snapshot_before_reset(cluster)
            situation = replace(situation, snapshot_before_reset=snapshot)
        found = recommend_action(situation, partial(guards.check, cluster))
        if found is not None:
            found = _unless_refused(found, panel)
            operation = running.get(cluster.name, last)
            yield cluster.name, found, str(operation.pk) if operation else ""


def _unless_refused(action: RecommendedAction, state: PanelState) -> RecommendedAction:
    """Replace an action of a panel that makes no changes with the takeover."""
    is_change = action.request or action.fallback_request or action.is_automatic
    if state.may_make_changes or not is_change:
        return action
    if state.has_seen_higher:
        words = say("Use the other panel")
        return RecommendedAction(offer=ActionKind.NOTHING, words=words)
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=say("Take over with this panel"),
        does=state.cause,
        commands=("etcdpanel panel take-over",),
    )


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
        host=action.host,
        request=_request_view(action.request),
        fallback_words=translate(describe_fallback(action)) if action.fallback else "",
        fallback_request=_request_view(action.fallback_request),
        finding=action.finding,
        remedy=action.remedy.kind.value if action.remedy else "",
    )


def _request_view(request: PanelRequest | None) -> RequestView | None:
    if request is None:
        return None
    required = {one.code for one in request.warnings if not one.is_advisory}
    return RequestView(
        method=request.method,
        path=request.path,
        body=request.body,
        command=request.command,
        warnings=tuple(translate(warning.text) for warning in request.warnings),
        advisory=tuple(sorted({one.code for one in request.warnings} - required)),
    )


def _load_clusters(names: list[str]) -> QuerySet[Cluster]:
    newest = Operation.objects.filter(cluster_name=OuterRef("name"))
    newest = newest.exclude(kind__in=READ_ONLY_KINDS)
    members = Member.objects.select_related("host__observation", "observation")
    return (
        Cluster.objects.filter(name__in=names)
        .select_related("observation", "external")
        .annotate(
            newest=Subquery(newest.order_by("-created_at", "-pk").values("pk")[:1]),
            is_panel_inactive=Exists(inactive_installation()),
        )
        .prefetch_related(Prefetch("members", members.order_by("ordinal")))
    )


def _history(clusters: Collection[Cluster]) -> Counter[tuple[str, str, bool]]:
    """Count each cluster's creates, recent repairs and space fixes, by outcome."""
    recent = Q(kind=OperationKind.REPAIR, created_at__gt=Now() - REPAIR_WINDOW)
    kept_since = Now() - timedelta(seconds=SAFETY_SECONDS)
    recent |= Q(kind=OperationKind.FIX_SPACE, created_at__gt=kept_since)
    rows = Operation.objects.filter(
        Q(kind=OperationKind.CREATE) | recent, cluster__in=clusters
    )
    by_id = {cluster.pk: cluster for cluster in clusters}
    records = rows.values_list("cluster", "kind", "state", "code", "created_at")
    return Counter(
        (
            by_id[pk].name,
            kind,
            state == OperationState.SUCCEEDED or code == WRITES_BLOCKED,
        )
        for pk, kind, state, code, at in records
        if kind != OperationKind.REPAIR or at > repairs_count_since(by_id[pk])
    )


def _find_snapshot_before_reset(cluster: Cluster) -> str:
    ended = load_history(str(cluster.pk)).before_resets
    return str(Snapshot.id_of(ended[-1].snapshots[-1].key))[:8] if ended else ""


def _situation(
    cluster: Cluster,
    summary: HealthSummaryView,
    last: Operation | None,
    history: Counter[tuple[str, str, bool]],
) -> ClusterSituation:
    name, facts = cluster.name, observed_facts(cluster)
    is_primary = summary.code not in {note.code for note in summary.notes}
    found = facts.get("found_id", "")
    never_created = (
        history[name, OperationKind.CREATE, False]
        and not history[name, OperationKind.CREATE, True]
    )
    hosts = ClusterHosts.from_members(cluster.members.all())
    spec = cluster.to_spec(cluster.members.all())
    return ClusterSituation(
        spec=spec,
        has_expired_ca=spec.is_stopped and has_expired_ca(spec),
        state=summary.state,
        code=summary.code if is_primary else "",
        commands=summary.commands,
        voters=tuple(_voter(m, hosts) for m in cluster.members.all() if _votes(m)),
        is_paused=cluster.is_repair_paused,
        has_formed=bool(cluster.adopted) or not never_created,
        can_accept=found not in {"", cluster.etcd_id}
        or RevisionWatermark.from_facts(facts).went_back,
        wants_login=summary.wants_login,
        lacks_credentials=summary.is_shut_out,
        is_read_only=not (cluster.is_managed or cluster.external.allows_maintenance),
        running=last.variant if last and not last.is_over else "",
        is_held=last is not None and last.paused_at is not None,
        unfinished=_retryable_kind(cluster, last),
        corrupt_member=next(iter(facts.get("corrupt", ())), ""),
        space_fixes=history[name, OperationKind.FIX_SPACE, True],
        rejection=_describe_rejection(last),
        is_outdated=bool(OutdatedDefinition.from_facts(facts, cluster.generation)),
        operation=str(last.pk) if last else "",
        found_id="" if found == cluster.etcd_id else found,
        incident=None if cluster.is_managed else find_incident(summary.state, facts),
        repairs=history[name, OperationKind.REPAIR, True]
        + history[name, OperationKind.REPAIR, False],
    )


def _describe_rejection(last: Operation | None) -> Text:
    """Return why a recent fix of the space stopped, as at its snapshot."""
    rejected = OperationKind.FIX_SPACE, OperationState.REJECTED
    if not (last and last.finished_at and (last.kind, last.state) == rejected):
        return NOTHING
    texts = map(Text.from_json, (last.explanation, last.advice))
    is_recent = timezone.now() - last.finished_at < REPAIR_WINDOW
    return (
        join_sentences(*texts)
        if is_recent and last.code not in _HEALTH_REFUSALS
        else NOTHING
    )


def _votes(member: Member) -> bool:
    return member.role != Role.PROXY and member.counts_toward_size


def _voter(member: Member, hosts: ClusterHosts) -> ObservedVoter:
    observation, host = getattr(member, "observation", None), member.host
    facts: MemberHealthFacts = observation.member_facts if observation else {}
    return ObservedVoter(
        spec=member.to_spec(),
        status=observation.status if observation else "",
        serves=bool(facts.get("serves")),
        cause=facts.get("cause", ""),
        is_host_usable=hosts.is_usable(host.name),
        host_trouble=_host_trouble(host, hosts),
        seconds=(timezone.now() - observation.since).total_seconds()
        if observation
        else 0,
    )


def _host_trouble(host: Host, hosts: ClusterHosts) -> HostTrouble:
    if host.name in hosts.failing:
        return HostTrouble(cure=KEEPS_FAILING)
    if host.name not in hosts.unusable:
        return HostTrouble()
    facts = HostFacts.from_json(host.observation.facts)
    new_key = facts.host_key if facts.code == "host_key_changed" else ""
    return HostTrouble(code=facts.code, cure=facts.cure, new_key=new_key)


def _retryable_kind(cluster: Cluster, last: Operation | None) -> str:
    """Return the kind of the last operation if it can be retried, else "".

    A create that used a discovery token cannot be, because tokens are single-use.
    """
    if last is None or not last.is_over or last.state == OperationState.SUCCEEDED:
        return ""
    if last.kind == OperationKind.CREATE and cluster.bootstrap in BY_REGISTRY:
        return ""
    # A retry would erase data that an export may have taken over.
    is_refused = not last.touched or last.code == VOLUME_IN_USE
    return "" if last.kind == OperationKind.DELETE and is_refused else last.kind
