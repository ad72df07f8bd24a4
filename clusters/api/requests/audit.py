"""Request serializers for the audit log."""

from rest_framework.serializers import CharField, ChoiceField, RegexField

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import PageQuery
from clusters.models.audit import Outcome
from clusters.queries.audit.entries import CURSOR
from clusters.queries.audit.filters import INTERFACES, MAX_FILTER_LENGTH


def _text(help_text: str) -> CharField:
    return CharField(
        default="", allow_blank=True, max_length=MAX_FILTER_LENGTH, help_text=help_text
    )


class AuditFilterQuery(StrictSerializer):
    """The filters of the audit log."""

    user = _text("Only entries of this user; `os:NAME` for local commands.")
    cluster = _text(
        "Only entries of the cluster with this UUID, or of all that had this name."
    )
    action = _text("Only this action (`snapshot.delete`) or subject (`snapshot`).")
    target = _text("Only this key or other target; a final `*` makes it a prefix.")
    outcome = ChoiceField(
        choices=Outcome.values,
        default="",
        allow_blank=True,
        help_text="Only entries with this outcome.",
    )
    interface = ChoiceField(
        choices=list(INTERFACES),
        default="",
        allow_blank=True,
        help_text="Only requests through this interface.",
    )
    since = _text("The first day or time to include, in ISO 8601; by default in UTC.")
    until = _text("The last day or time to include.")


class AuditListQuery(AuditFilterQuery, PageQuery):
    """Filters and pagination for the audit log."""

    before = RegexField(
        CURSOR, required=False, help_text="The cursor in the previous page's `next`."
    )


class AuditExportQuery(AuditFilterQuery):
    """The filters and the format of an export."""

    format = ChoiceField(
        choices=["csv", "jsonl"], default="csv", help_text="CSV or JSON Lines."
    )
