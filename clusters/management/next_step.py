"""Format a cluster's recommended action as a command line."""

from collections.abc import Iterator, Sequence
from urllib.parse import parse_qsl

from django.utils.translation import gettext as _

from clusters.core.cluster_finding import RemedyKind
from clusters.core.etcd.topology import failures_survived
from clusters.core.members.replacement import MEMBER_NOT_LOST
from clusters.core.recommendations.action import ActionKind
from clusters.queries import ClusterPage
from clusters.queries.advice.views import RemedyView
from clusters.queries.health.outdated import OutdatedView
from clusters.queries.health.recommended_actions import (
    RecommendedActionView,
    RequestView,
)

_FINISH_COMMANDS = {
    "tls_unfinished": "tls finish",
    "rotation_unfinished": "certificate finish-rotation",
}


def finish_lines(page: ClusterPage) -> Iterator[str]:
    """Yield the command for the second stage of enabling TLS or of a CA rotation."""
    for warning in page.warnings:
        if verb := _FINISH_COMMANDS.get(warning.code):
            line = f"etcdpanel {verb} {page.name}"
            yield _("Once the clients are ready, finish with: %s") % line


def next_step_lines(page: ClusterPage) -> Iterator[str]:
    """Yield the next step, with its commands indented for copying."""
    action, manual = page.next_act, page.verdict.commands
    if action is None:
        yield from _command_lines(page, manual)
        return
    yield _("Next step: %s") % action.words
    if action.does:
        yield action.does
    manual = action.commands or (() if page.shortage else manual)
    if action.offer == ActionKind.ADOPT and page.outdated:
        yield from _adoption_lines(page, page.outdated)
    elif action.request is not None:
        yield from _request_lines(action.request)
        if manual:
            yield _("With etcdctl:")
    else:
        yield from _inspection_lines(page, action)
    yield from _command_lines(page, manual)
    yield from _follow_up_lines(page, action)


def _inspection_lines(
    page: ClusterPage, action: RecommendedActionView
) -> Iterator[str]:
    """Yield the command that shows what a page would link to."""
    if action.offer == ActionKind.HOSTS:
        verb = f"show {action.host}" if action.host else "list"
        yield f"    etcdpanel host {verb}"
    elif action.offer == ActionKind.MEMBER and page.is_managed and not action.host:
        yield f"    etcdpanel logs {page.name} --member {action.member}"


def _follow_up_lines(page: ClusterPage, action: RecommendedActionView) -> Iterator[str]:
    if action.request is None and page.leading_finding:
        yield from _outage_lines(page, page.leading_finding.remedies[0])
    if action.fallback_request is not None:
        yield action.fallback_words
        yield from _request_lines(action.fallback_request)
    if page.outdated and action.offer != ActionKind.ADOPT:
        yield _("Once this panel can change the cluster, adopt the running members:")
        yield from _adoption_lines(page, page.outdated)


def _adoption_lines(page: ClusterPage, outdated: OutdatedView) -> Iterator[str]:
    """Yield the command that adopts exactly the differences that were printed."""
    yield f"    etcdpanel member adopt {page.name} --fingerprint {outdated.fingerprint}"
    if page.can_align:
        yield _("To return to the configured members instead:")
        yield f"    etcdpanel member sync {page.name}"


def _command_lines(page: ClusterPage | None, commands: Sequence[str]) -> Iterator[str]:
    if page and page.etcdctl_note and any("--endpoints=" in one for one in commands):
        yield page.etcdctl_note
    yield from (f"    {line}" for line in commands)


def _request_lines(request: RequestView) -> Iterator[str]:
    """Yield the command, its warnings, and the flags that answer its prompts."""
    yield f"    {request.command}"
    query = dict(parse_qsl(request.path.partition("?")[2]))  # a DELETE has no body
    codes = request.body.get("accept") or query.get("accept", "").split(",")
    required = (code for code in codes if code not in request.advisory)
    # The command itself accepts that a member is not lost.
    flags = [f"--accept {c}" for c in required if c and c != MEMBER_NOT_LOST]
    if word := request.body.get("confirm") or query.get("confirm"):
        flags.append(f"--confirm {word}")
    if flags or request.advisory:
        yield from request.warnings
    if flags:
        yield _("Without a terminal, add: %s") % " ".join(flags)


def further_remedy_lines(
    remedies: Sequence[RemedyView], page: ClusterPage | None = None
) -> Iterator[str]:
    """Yield the remedies after a finding's first, with their commands."""
    for remedy in remedies[1:]:
        yield remedy.text
        yield from _command_lines(page, remedy.commands)
        yield from _outage_lines(page, remedy) if page else ()


def _outage_lines(page: ClusterPage, remedy: RemedyView) -> Iterator[str]:
    restarts = remedy.options and remedy.kind != RemedyKind.MANUAL
    if restarts and not failures_survived(page.size):
        flags = f"--accept breaks_quorum --confirm {page.name}"
        yield _("Without a terminal, add: %s") % flags
