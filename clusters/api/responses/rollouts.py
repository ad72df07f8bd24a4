"""Response serializers for rollouts and their plans."""

from rest_framework.serializers import DictField

from clusters.actions.rollouts.requests import RolloutPlan
from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.rollouts import views


@derived_from(views.DifferenceView)
class DifferenceAnswer(Answer):
    """A field that differs."""


@derived_from(views.ChangeView)
class RolloutChangeAnswer(Answer):
    """An operation, or a change of a setting."""


@derived_from(views.ClusterPlanView)
class ClusterChangesAnswer(Answer):
    """What one cluster needs."""

    differences = DifferenceAnswer(many=True)
    changes = RolloutChangeAnswer(many=True)


@derived_from(RolloutPlan, exclude=["problems"])
class RolloutPlanAnswer(Answer):
    """The clusters that differ, and the rollout if one has started."""

    clusters = ClusterChangesAnswer(many=True)
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True), help_text="What would refuse the real request."
    )


@derived_from(views.TurnView)
class RolloutTurnAnswer(Answer):
    """One cluster's part of a rollout."""

    changes = RolloutChangeAnswer(many=True)


@derived_from(views.RolloutView)
class RolloutAnswer(Answer):
    """A sequence of changes to clusters."""

    message = described("Why it waits, or why it failed.")
    clusters = RolloutTurnAnswer(many=True)


class RolloutListAnswer(Answer):
    """The latest rollouts, without their operations."""

    results = RolloutAnswer(many=True)
