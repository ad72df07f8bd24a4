"""A cluster's next step, with the command that does what its page's button does."""

from collections.abc import Iterator, Mapping

from django.utils.translation import gettext as _

from clusters.core.act import Offer
from clusters.queries import ClusterPage

COMMANDS: Mapping[str, str] = {
    Offer.RESUME: "change-cluster {name} --repair on",
    Offer.RETRY: "retry-operation {act.operation}",
    Offer.ACCEPT: "accept-cluster-id {name}",
    Offer.DELETE: "delete-cluster {name}",
    Offer.REPLACE: "replace-member {name} {act.member}",
    Offer.RECOVER: "recover-cluster {name}",
    Offer.START: "start-member {name} {act.member}",
    Offer.FREE_SPACE: "free-space {name}",
    Offer.CLEAR_ALARMS: "clear-alarms {name}",
    Offer.RAISE_QUOTA: "set-options {name} quota_backend_bytes={act.quota}",
    Offer.HOSTS: "list-hosts",
}


def next_step_lines(page: ClusterPage) -> Iterator[str]:
    """Commands are indented, to be copied."""
    act, manual = page.next_act, page.verdict.commands
    if act is not None:
        yield _("Next step: %s") % act.words
        manual = act.commands or manual
    if act is not None and act.offer in COMMANDS:
        yield f"    etcdpanel {COMMANDS[act.offer].format(name=page.name, act=act)}"
        if manual:
            yield _("With etcdctl:")
    yield from (f"    {line}" for line in manual)
