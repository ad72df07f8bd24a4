"""What a change requires of clients: for its preview, and from its operation's log."""

from collections.abc import Mapping
from typing import Any

from clusters.core.auth.state import AuthState
from clusters.core.health.issue import IssueCode
from clusters.core.members.client_impact import ClientFacts, ClientImpact
from clusters.core.request import HostCandidate
from clusters.core.text import Text
from clusters.models import AuthObservation, Cluster, Operation
from clusters.models.auth import known_clients
from clusters.models.event import LogLine
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.texts import translate

LOG_CODE = "client_note"


def load_client_facts(
    cluster: Cluster, machines: Mapping[str, HostCandidate]
) -> ClientFacts:
    facts = observed_facts(cluster)
    notes = {note["code"] for note in facts.get("notes", ())}
    is_on = bool(
        facts.get("authentication") or notes & {IssueCode.AUTH_ON, IssueCode.LOGGED_IN}
    )
    return ClientFacts(
        machines=machines,
        has_authentication=is_on,
        may_use_passwords=is_on and _may_use_passwords(cluster),
    )


def _may_use_passwords(cluster: Cluster) -> bool:
    known = AuthObservation.objects.filter(cluster=cluster).first()
    if known is None:
        return True
    return known_clients(cluster).may_use_passwords(AuthState.from_json(known.state))


def translate_notes(impact: ClientImpact) -> tuple[str, ...]:
    return tuple(map(translate, impact.notes))


def impact_fields(impact: ClientImpact) -> dict[str, Any]:
    """Return the fields of a preview that tell what clients must do."""
    notes = translate_notes(impact)
    return {"impact": impact, "client_notes": notes, "endpoints": impact.endpoints}


def build_note_lines(impact: ClientImpact) -> list[LogLine]:
    return [LogLine(code=LOG_CODE, text=note) for note in impact.notes]


def logged_client_notes(operation: Operation) -> tuple[str, ...]:
    """Return the notes with which the operation was requested."""
    lines = operation.events.filter(code__exact=LOG_CODE).order_by("number")
    return tuple(translate(Text.from_json(line.text)) for line in lines)
