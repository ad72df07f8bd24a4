"""Request serializers for the audit log."""

from rest_framework.serializers import CharField, ChoiceField, RegexField

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import PageQuery, choice_parameter, text_parameter
from clusters.models.audit import Outcome
from clusters.queries.audit.entries import CURSOR
from clusters.queries.audit.filters import INTERFACES, MAX_FILTER_LENGTH


def _text(help_text: str) -> CharField:
    return text_parameter(help_text, max_length=MAX_FILTER_LENGTH)


class HistoryQuery(StrictSerializer):
    """The filters of a history that outlives its clusters."""

    cluster = _text(
        "Only entries of the cluster with this UUID, or of all that had this name."
    )
    since = _text("The first day or time to include, in ISO 8601; by default in UTC.")
    until = _text("The last day or time to include.")


class AuditFilterQuery(HistoryQuery):
    """The filters of the audit log."""

    user = _text("Only entries of this user; `os:NAME` for local commands.")
    action = _text("Only this action (`snapshot.delete`) or subject (`snapshot`).")
    target = _text("Only this key or other target; a final `*` makes it a prefix.")
    outcome = choice_parameter("Only entries with this outcome.", Outcome.values)
    interface = choice_parameter("Only requests through this interface.", INTERFACES)


class AuditListQuery(AuditFilterQuery, PageQuery):
    """Filters and pagination for the audit log."""

    before = RegexField(
        CURSOR, required=False, help_text="The cursor in the previous page's `next`."
    )


class ExportQuery(StrictSerializer):
    """The format of an export."""

    format = ChoiceField(
        choices=["csv", "jsonl"], default="csv", help_text="CSV or JSON Lines."
    )


class AuditExportQuery(AuditFilterQuery, ExportQuery):
    """The filters and the format of an export."""
