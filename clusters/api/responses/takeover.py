"""Responses about whether the panel makes changes."""

from rest_framework.fields import BooleanField, CharField, IntegerField

from clusters.api.responses.base import Answer


class EpochRecordAnswer(Answer):
    """The epoch that the panel last found on a host or destination."""

    name = CharField()
    epoch = IntegerField(help_text="0 if none is recorded.")
    is_higher = BooleanField(help_text="Another copy of the panel recorded it.")
    is_pending = BooleanField(help_text="The panel has yet to record its own.")


class PanelTakeoverAnswer(Answer):
    """Whether the panel makes changes, and where its epoch is recorded."""

    status = CharField(help_text="`active`, `awaiting_takeover` or `superseded`.")
    epoch = IntegerField(help_text="0 if the panel has never taken over.")
    seen_epoch = IntegerField(help_text="The highest epoch that the panel knows.")
    cause = CharField(help_text="Why it makes no changes; otherwise empty.")
    next_step = CharField()
    hosts = EpochRecordAnswer(many=True)
    destinations = EpochRecordAnswer(many=True)
