"""Query parameters of a cluster's logs."""

from clusters.actions.logs.query import MAX_CURSOR_LENGTH
from clusters.api.fields import StrictCharField, StrictSerializer
from clusters.core.logs.request import DEFAULT_TAIL, MAX_TAIL


def _optional(help_text: str, max_length: int = 1000) -> StrictCharField:
    return StrictCharField(
        default="", allow_blank=True, help_text=help_text, max_length=max_length
    )


class LogsQuery(StrictSerializer):
    """The lines to read."""

    member = _optional("Members, separated by commas. Default: all.")
    level = _optional("The minimum level: debug (default), info, warn, error or fatal.")
    grep = _optional("Only lines that contain this text, in any case.")
    since = _optional("A duration such as 15m, or a time in ISO 8601.")
    tail = _optional(
        f"The number of past lines, up to {MAX_TAIL}. Default: {DEFAULT_TAIL}, or "
        f"{MAX_TAIL} with `since`."
    )
    cursor = _optional("Continue after an earlier response.", MAX_CURSOR_LENGTH)
