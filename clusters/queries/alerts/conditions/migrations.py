"""The rule about writes to a cluster whose data has been moved to another."""

from dataclasses import replace

from django.db.models import QuerySet

from clusters.core.alerts.conditions import join_sentences, list_names
from clusters.core.alerts.rules import RuleName
from clusters.core.migration.late_writes import history_replaced_error
from clusters.core.text import NOTHING, Text, say
from clusters.models import ClusterMigration
from clusters.models.compiled import compiled_once
from clusters.models.late_writes import find_replaced
from clusters.queries.alerts.conditions.context import Context, cluster_condition

RULES = (RuleName.SOURCE_WRITTEN,)
_MAX_KEY_LENGTH = 100


def find_written_sources(context: Context) -> None:
    for row in _switched():
        keys = [k for k, one in row.late_writes.items() if not one.get("is_settled")]
        if row.source and (keys or row.has_unlisted_writes):
            texts = _describe(row, len(keys))
            found = cluster_condition(RULES[0], row.source, texts, tab="migration")
            names = list_names(key[:_MAX_KEY_LENGTH] for key in keys)
            finding = say("Written keys: {keys}", keys=names) if keys else NOTHING
            context.findings.add(replace(found, finding=finding))


@compiled_once
def _switched() -> QuerySet[ClusterMigration]:
    rows = ClusterMigration.objects.filter(
        switched_at__isnull=False, source__isnull=False
    )
    return rows.select_related("source", "target")


def _describe(row: ClusterMigration, count: int) -> tuple[Text, Text]:
    cause = say(
        "{source} has changed since its cut-over to {target}. Keys to copy: {count}.",
        source=row.source_name,
        target=row.target.name,
        count=count,
    )
    if replaced := find_replaced(row):
        refusal = history_replaced_error(replaced)
        move = say("Point the remaining clients at {target}.", target=row.target.name)
        return join_sentences(cause, refusal.text), join_sentences(move, refusal.advice)
    advice = say(
        "Point the remaining clients at {target}, then copy their writes: {command}.",
        target=row.target.name,
        command=f"etcdpanel copy-late-writes {row.source_name} --dry-run",
    )
    if row.has_unlisted_writes:
        more = say("Some changes are not listed: they were too many, or compacted.")
        end = say("Compare and copy the keys yourself, then end the migration.")
        return join_sentences(cause, more), join_sentences(advice, end)
    return cause, advice
