"""Say when each cluster's changes start."""

import uuid
from collections.abc import Mapping, Sequence
from datetime import datetime, time

from django.utils import timezone

from clusters.core.text import Text, say
from clusters.models import MaintenanceWindow
from clusters.models.maintenance import NEVER
from clusters.queries.rollouts.changes import Change, MemberOperation, Window

# By cluster; None has the default
Windows = Mapping[uuid.UUID | None, MaintenanceWindow]


def load_windows() -> Windows:
    return {row.cluster_id: row for row in MaintenanceWindow.objects.all()}


def describe_start(
    cluster_uuid: uuid.UUID | None,
    changes: Sequence[Change],
    windows: Windows,
    *,
    after: str,
    in_window: bool,
) -> Text:
    """`after` is the cluster before it. Only operations on members need the window."""
    turn = say("after {name}", name=after) if after else say("at once")
    if cluster_uuid is None or not any(isinstance(c, MemberOperation) for c in changes):
        return turn
    window, now = _find_window(cluster_uuid, changes, windows), timezone.now()
    opens_at = window.find_next(now)[0] if window else now
    if not in_window:
        closed = say("{turn}, although its maintenance window is closed", turn=turn)
        return closed if opens_at > now else turn
    if opens_at <= now:
        unlimited = say("{turn} (no maintenance window)", turn=turn)
        return (
            say("{turn}, while its window is open", turn=turn) if window else unlimited
        )
    opening = _describe_opening(opens_at, after)
    if isinstance(changes[0], MemberOperation):
        return opening
    return say(
        "{turn} for its settings; operations {opening}", turn=turn, opening=opening
    )


def _describe_opening(opens_at: datetime, after: str) -> Text:
    if opens_at == NEVER:
        return say("not until its window has a known time zone")
    when = f"{opens_at:%Y-%m-%d %H:%M}"
    if after:
        return say("after {name}, and not before {when} UTC", name=after, when=when)
    return say("at {when} UTC, when its window opens", when=when)


def describe_wait(name: str, opens_at: datetime) -> Text:
    if opens_at == NEVER:
        return say(
            "The maintenance window of {name} has an unknown time zone. Set it again.",
            name=name,
        )
    return say(
        "The maintenance window of {name} opens at {when} UTC.",
        name=name,
        when=f"{opens_at:%Y-%m-%d %H:%M}",
    )


def _find_window(
    cluster_uuid: uuid.UUID, changes: Sequence[Change], windows: Windows
) -> MaintenanceWindow | None:
    """Return the window that applies once the changes have set theirs."""
    change = next((each for each in changes if isinstance(each, Window)), None)
    if change is None or change.values is None:
        return windows.get(None if change else cluster_uuid, windows.get(None))
    times = {n: time.fromisoformat(change.values[n]) for n in ("start", "end")}
    return MaintenanceWindow(**{**change.values, **times})
