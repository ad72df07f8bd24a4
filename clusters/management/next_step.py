"""Format a cluster's recommended action as a command line."""

from collections.abc import Iterator, Sequence

from django.utils.translation import gettext as _

from clusters.core.recommendations.action import ActionKind
from clusters.queries import ClusterPage
from clusters.queries.advice.views import RemedyView


def next_step_lines(page: ClusterPage) -> Iterator[str]:
    """Yield the next step, with its commands indented for copying."""
    action, manual = page.next_act, page.verdict.commands
    if action is None:
        yield from (f"    {line}" for line in manual)
        return
    yield _("Next step: %s") % action.words
    if action.does:
        yield action.does
    manual = action.commands or (() if page.shortage else manual)
    if action.request is not None:
        yield f"    {action.request.command}"
        if manual:
            yield _("With etcdctl:")
    elif action.offer == ActionKind.HOSTS:
        yield f"    etcdpanel host show {action.host}"
    yield from (f"    {line}" for line in manual)
    if action.fallback_request is not None:
        yield action.fallback_words
        yield f"    {action.fallback_request.command}"


def further_remedy_lines(remedies: Sequence[RemedyView]) -> Iterator[str]:
    """Yield the remedies after a finding's first, with their commands."""
    for remedy in remedies[1:]:
        yield remedy.text
        yield from (f"    {line}" for line in remedy.commands)
