"""The requests to apply a file, to upgrade many clusters, and to control either."""

from rest_framework import serializers

from clusters.actions.rollouts.requests import COMMANDS, OBSERVE_SECONDS
from clusters.api.fields import (
    BoundedListField,
    StrictCharField,
    StrictSerializer,
    UnitDurationField,
)
from clusters.api.requests.base import (
    flag_parameter,
    optional_flag,
    optional_list,
    optional_text,
)
from clusters.api.requests.members import DryRunQuery
from clusters.core.quantities import SECOND
from clusters.core.rollouts.fields import MAX_CLUSTERS


class ApplyQuery(DryRunQuery):
    """How to apply the file in the body."""

    accept = optional_text("Codes of warnings to accept, joined by commas.")
    in_window = flag_parameter("Start operations only inside maintenance windows.")


class UpgradesBody(StrictSerializer):
    """The clusters to upgrade."""

    clusters = BoundedListField(
        child=StrictCharField(max_length=100),
        max_length=MAX_CLUSTERS,
        help_text="Their names, in the order of their turns.",
    )
    version = optional_text("A release or a minor version. Default: the newest.")
    observe_seconds = UnitDurationField(
        unit=SECOND,
        default=OBSERVE_SECONDS,
        help_text="How long each cluster must stay healthy before the next begins.",
    )
    in_window = optional_flag("Start upgrades only inside maintenance windows.")
    accept = optional_list("Codes of warnings to accept.")


class RolloutCommandBody(StrictSerializer):
    """What to do with a rollout."""

    command = serializers.ChoiceField(list(COMMANDS))
    cluster = optional_text("Continue or skip only if it has stopped at this cluster.")
