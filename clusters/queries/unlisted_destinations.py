"""Say that the list of snapshots may be incomplete, as on a new panel."""

from clusters.core.errors import Problem, advisory_problem
from clusters.core.text import NOTHING, Text, say, with_details
from clusters.models import Destination


def describe_unlisted() -> Text:
    """Name the destinations whose files the panel has yet to list, if there are any."""
    rows = Destination.objects.filter(listed_at=None)
    if not (names := ", ".join(rows.values_list("name", flat=True))):
        return NOTHING
    return with_details(
        say("A destination has not been listed yet, and may have more snapshots."),
        say(
            "These destinations have not been listed yet, and may have more "
            "snapshots: {names}.",
            names=names,
        ),
    )


def unlisted_notes() -> list[Problem]:
    text = describe_unlisted()
    return (
        [advisory_problem("snapshot", "destination_not_listed", text)] if text else []
    )
