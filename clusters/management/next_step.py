"""Format a cluster's recommended action as a command line."""

from collections.abc import Iterator, Mapping

from django.utils.translation import gettext as _

from clusters.core.recommendations.action import ActionKind
from clusters.queries import ClusterPage

COMMANDS: Mapping[str, str] = {
    ActionKind.RESUME: "change-cluster {name} --repair on",
    ActionKind.RETRY: "retry-operation {act.operation}",
    ActionKind.ACCEPT: "accept-cluster-id {name}",
    ActionKind.DELETE: "delete-cluster {name}",
    ActionKind.REPLACE: "replace-member {name} {act.member}",
    ActionKind.RECOVER: "recover-cluster {name}",
    ActionKind.START: "start-member {name} {act.member}",
    ActionKind.FREE_SPACE: "free-space {name}",
    ActionKind.CLEAR_ALARMS: "clear-alarms {name}",
    ActionKind.RAISE_QUOTA: "set-options {name} quota_backend_bytes={act.quota}",
    ActionKind.HOSTS: "list-hosts",
}


def next_step_lines(page: ClusterPage) -> Iterator[str]:
    """Yield the next step, with its commands indented for copying."""
    action, manual = page.next_act, page.verdict.commands
    if action is not None:
        yield _("Next step: %s") % action.words
        if action.does and action.offer in {ActionKind.TYPE, ActionKind.MEMBER}:
            yield action.does  # names the machine
        manual = action.commands or manual
    if action is not None and action.offer in COMMANDS:
        command = COMMANDS[action.offer].format(name=page.name, act=action)
        if action.offer == ActionKind.ACCEPT and page.found_id:
            command += f" --cluster-id {page.found_id}"
        yield f"    etcdpanel {command}"
        if manual:
            yield _("With etcdctl:")
    yield from (f"    {line}" for line in manual)
    if action is not None and action.fallback:
        yield _("If the host is gone for good:")
        command = COMMANDS[action.fallback].format(name=page.name, act=action)
        yield f"    etcdpanel {command}"
