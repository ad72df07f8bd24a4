"""The members whose TLS files differ from those that the panel would write."""

from collections.abc import Iterator

from clusters.core.errors import Problem, warning_problem
from clusters.core.health import unknown_cas
from clusters.core.plan import Plan, StepKind
from clusters.core.text import join_sentences
from clusters.models import Cluster, TlsDelivery


def pending_members(cluster: Cluster) -> tuple[str, ...]:
    """Return the members that lack the current certificate or revocation list."""
    rows = TlsDelivery.objects.filter(member__cluster=cluster)
    pending = rows.exclude(pending_since=None).order_by("member__ordinal")
    return tuple(pending.values_list("member__name", flat=True))


def unknown_ca_warnings(cluster: Cluster, steps: Plan) -> Iterator[Problem]:
    """Warn if the plan restarts members without a CA that they trust now."""
    started = [step.target for step in steps if step.kind == StepKind.START_MEMBER]
    if not (cluster.tls and started):
        return
    rows = cluster.members.filter(
        name__in=started, tls_delivery__failure__code=unknown_cas.INCOMPLETE
    )
    if names := ", ".join(rows.values_list("name", flat=True)):
        what = unknown_cas.describe_incomplete(names)
        text = join_sentences(what, unknown_cas.INCOMPLETE_ADVICE)
        yield warning_problem("members", unknown_cas.INCOMPLETE, text)
