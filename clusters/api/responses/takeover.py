"""Responses about whether the panel makes changes."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.takeover import EpochRecord, Takeover


@derived_from(EpochRecord)
class EpochRecordAnswer(Answer):
    """The epoch that the panel last found on a host or destination."""

    epoch = described("0 if none is recorded.")
    is_higher = described("Another copy of the panel recorded it.")
    is_pending = described("The panel has yet to record its own.")


@derived_from(Takeover)
class PanelTakeoverAnswer(Answer):
    """Whether the panel makes changes, and where its epoch is recorded."""

    status = described("`active`, `awaiting_takeover` or `superseded`.")
    epoch = described("0 if the panel has never taken over.")
    seen_epoch = described("The highest epoch that the panel knows.")
    cause = described("Why it makes no changes; otherwise empty.")
    hosts = EpochRecordAnswer(many=True)
    destinations = EpochRecordAnswer(many=True)
