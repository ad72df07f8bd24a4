"""Response serializers for a cluster's metrics."""

from rest_framework.serializers import (
    CharField,
    DateTimeField,
    FloatField,
    ListField,
    UUIDField,
)

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.timeline import MemberSeries, Timeline


def _values(help_text: str = "") -> ListField:
    return ListField(child=FloatField(allow_null=True), help_text=help_text)


class SeriesAnswer(Answer):
    """One value for each entry of `times`. Null is a gap."""

    size_bytes = _values()
    in_use_bytes = _values()
    quota_bytes = _values()
    fsync_p99_seconds = _values()
    commit_p99_seconds = _values()
    peer_round_trip_p99_seconds = _values()
    requests_per_second = _values()
    failed_proposals = _values("The count within each step.")
    leader_changes = _values("The count within each step.")
    memory_bytes = _values()
    keys = _values()
    leases = _values()
    watchers = _values()
    slow_watchers = _values("The watchers that lag behind the current revision.")
    reads_per_second = _values("Range requests to this member.")
    writes_per_second = _values(
        "Requests that changed keys. Every member applies all of them, so do not add "
        "up the members' values."
    )
    received_bytes_per_second = _values("From clients.")
    sent_bytes_per_second = _values("To clients.")
    request_p99_seconds = _values(
        "Of reads and writes. Before 3.7, etcd needs `--metrics=extensive` for it."
    )


@derived_from(MemberSeries)
class MemberSeriesAnswer(Answer):
    """The metrics of a current or former member."""

    series = SeriesAnswer()


class TimelineOperationAnswer(Answer):
    """An operation that ran within the range."""

    id = UUIDField()
    kind = CharField()
    title = CharField()
    state = CharField()
    started_at = DateTimeField()
    finished_at = DateTimeField(allow_null=True)


class TimelineAlertAnswer(Answer):
    """An alert that fired within the range."""

    id = UUIDField()
    rule = CharField()
    title = CharField()
    severity = CharField()
    cause = CharField()
    fired_at = DateTimeField()
    resolved_at = DateTimeField(allow_null=True)


@derived_from(Timeline, exclude=["largest_member"])
class MetricsAnswer(Answer):
    """A cluster's metrics, with its operations and alerts, newest first."""

    step = described("Seconds between two entries of `times`.")
    times = described("Unix timestamps, oldest first.")
    members = MemberSeriesAnswer(many=True)
    operations = TimelineOperationAnswer(many=True)
    alerts = TimelineAlertAnswer(many=True)
    is_truncated = described(
        "True if the range has more than 100 operations or 100 alerts. Successful "
        "snapshots and verifications are left out first, then the oldest."
    )
