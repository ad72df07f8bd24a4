"""Which alerts a set of silences covers."""

from collections.abc import Collection, Iterable
from typing import NamedTuple

MAX_COMMENT_LENGTH = 500


class Matcher(NamedTuple):
    """An active silence. A field that is empty or None matches every alert."""

    rule: str = ""
    cluster: str | None = None
    host_id: int | None = None


def is_silenced(
    matchers: Iterable[Matcher],
    rule: str,
    clusters: Collection[str],
    host_id: int | None,
) -> bool:
    """Return whether an alert is silenced; one of several clusters only if all are."""
    silenced = {
        matcher.cluster
        for matcher in matchers
        if matcher.rule in {"", rule} and matcher.host_id in {None, host_id}
    }
    return None in silenced or (bool(clusters) and silenced.issuperset(clusters))
