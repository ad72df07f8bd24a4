"""Find the slow requests of a managed cluster in its members' logs."""

import time
from collections.abc import Callable, Iterator
from dataclasses import asdict
from typing import Any

from clusters.core.analysis.results import AnalysisResult, Gap
from clusters.core.analysis.slow_requests import (
    REQUEST_STATS,
    SLOW_APPLY,
    SlowRequest,
    group_slow_requests,
    parse_slow_request,
)
from clusters.core.errors import PanelError
from clusters.core.logs.request import MAX_TAIL, LogFilter
from clusters.core.spec import Role
from clusters.core.text import NOTHING, Text, say
from clusters.engine.analysis.calls import call_all
from clusters.engine.logs.member_log import prepare_log_read
from clusters.models import Cluster, Member

PERIOD_SECONDS = 15 * 60
_CALL_SECONDS = 12


def find_slow_requests(cluster: Cluster) -> AnalysisResult:
    """Return `slow_requests`."""
    if not cluster.is_managed:
        text = say("Slow requests are in the logs, which only managed clusters show.")
        return AnalysisResult(gaps=(_gap("cluster_not_managed", text),))
    names_clients = not cluster.version.startswith("3.4.")
    wanted = LogFilter(
        text=REQUEST_STATS if names_clients else SLOW_APPLY,
        since=time.time() - PERIOD_SECONDS,
    )
    gaps, reads = [], {}
    for member in cluster.members.exclude(role=Role.PROXY):
        try:
            reads[member.name] = _prepare_read(member, wanted)
        except PanelError as error:
            gaps.append(_unread_gap(member.name, error))
    requests: list[SlowRequest] = []
    results = call_all(list(reads.values()), _CALL_SECONDS)
    for name, get_log in zip(reads, results, strict=True):
        try:
            log = get_log()
        except PanelError as error:
            gaps.append(_unread_gap(name, error))
            continue
        requests += filter(None, (parse_slow_request(r.raw) for r in log["records"]))
        gaps += _find_cut(name, log)
    if requests and not names_clients:
        text = say("etcd 3.4 does not log which client sent a slow request.")
        gaps.append(_gap("not_logged", text, say("Upgrade to etcd 3.5 or later.")))
    gaps += _check_level(cluster)
    return AnalysisResult(slow_requests=group_slow_requests(requests), gaps=tuple(gaps))


def _prepare_read(member: Member, wanted: LogFilter) -> Callable[[], dict[str, Any]]:
    params = {"cluster": member.cluster_id, "member": member.name, "cursor": None}
    return prepare_log_read({**params, "filter": asdict(wanted), "tail": MAX_TAIL})


def _unread_gap(member: str, error: PanelError) -> Gap:
    text = say("The log of {member} was not read: {why}", member=member, why=error.text)
    return _gap(error.code, text, error.advice)


def _find_cut(member: str, log: dict[str, Any]) -> Iterator[Gap]:
    if log["dropped"] or log["scanned_from"] or len(log["records"]) == MAX_TAIL:
        text = say(
            "{member} has logged so much in {minutes} minutes that only its newest "
            "requests were counted.",
            member=member,
            minutes=PERIOD_SECONDS // 60,
        )
        yield _gap("not_counted", text)


def _check_level(cluster: Cluster) -> Iterator[Gap]:
    if (level := cluster.options.get("log_level")) in {"error", "panic", "fatal"}:
        text = say("With log_level={level}, etcd logs no slow requests.", level=level)
        yield _gap("not_logged", text, say("Set log_level to warn or info."))


def _gap(code: str, message: Text, advice: Text = NOTHING) -> Gap:
    return Gap(part="slow_requests", code=code, message=message, advice=advice)
