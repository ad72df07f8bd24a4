"""Tell a user who changes a cluster that this stops the rollout that waits for it."""

from clusters.core.errors import Problem, advisory_problem
from clusters.core.text import say
from clusters.models import RolloutTurn
from clusters.models.rollout import OPEN_STATES

ROLLOUT_STOPS = "rollout_stops"


def rollout_notes(name: str, *, ends_service: bool = False) -> list[Problem]:
    """Return the note for a change of the cluster's definition, if it needs one.

    A change that `ends_service` also stops a rollout that only observes the cluster.
    """
    turn = RolloutTurn.objects.filter(cluster_name=name, state__in=OPEN_STATES).first()
    if turn is None or not (ends_service or turn.done < len(turn.changes)):
        return []
    text = say(
        "{name} is part of an unfinished rollout, which will then stop at {name} and "
        "leave later clusters untouched. You can continue it from there, or cancel it "
        "({command}).",
        name=name,
        command=f"etcdpanel rollout cancel {name}",
    )
    return [advisory_problem("name", ROLLOUT_STOPS, text)]
