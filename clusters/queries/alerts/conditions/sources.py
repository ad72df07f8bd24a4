"""Run the sources of conditions. Each one decides about its own rules."""

import logging
from collections.abc import Callable, Sequence
from typing import NamedTuple

from django.db import InterfaceError, OperationalError

from clusters.core.alerts.conditions import Absence
from clusters.core.alerts.rules import RuleName
from clusters.queries.alerts.conditions import (
    certificates,
    operations,
    outages,
    performance,
    space,
    warnings,
)
from clusters.queries.alerts.conditions.context import Context

log = logging.getLogger(__name__)


class Source(NamedTuple):
    """A function that adds the findings for its `rules` to the context."""

    find: Callable[[Context], None]
    rules: Sequence[RuleName]


OUTAGES = Source(outages.find_outages, outages.RULES)
# These read every cluster, so only a full evaluation runs them.
COSTLY_SOURCES = (
    Source(space.find_space_shortages, space.RULES),
    Source(performance.find_slowness, performance.RULES),
    Source(certificates.find_expiring_certificates, certificates.RULES),
    Source(warnings.find_warning_conditions, warnings.RULES),
    Source(operations.find_operation_conditions, operations.RULES),
)


def find_conditions(context: Context, *, is_full: bool) -> set[RuleName]:
    """Fill in the context's findings, and return the rules that were evaluated."""
    evaluated: set[RuleName] = set()
    for source in (OUTAGES, *COSTLY_SOURCES) if is_full else (OUTAGES,):
        try:
            source.find(context)
        except (OperationalError, InterfaceError):
            raise
        except Exception:  # a defect in one source must not stop all alerts
            log.exception("Could not evaluate %s.", ", ".join(source.rules))
        else:
            evaluated.update(source.rules)
    if is_full:
        _keep_alerts_of_skipped_clusters(context)
    return evaluated


def _keep_alerts_of_skipped_clusters(context: Context) -> None:
    """The costly sources skip a cluster that is being deleted, which may yet fail."""
    rules = [rule for source in COSTLY_SOURCES for rule in source.rules]
    for operation in context.running.values():
        if operation.rules.removes:
            context.findings.mark(Absence.SUPPRESSED, str(operation.cluster_id), *rules)
