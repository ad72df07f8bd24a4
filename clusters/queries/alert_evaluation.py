"""Whether the alert rules are being evaluated."""

from datetime import datetime

from clusters.models import AlertEvaluation


def last_evaluated_at() -> datetime | None:
    """Return the database's time of the latest stored evaluation, if there is one.

    While a worker runs, it is at most about 10 s old.
    """
    return AlertEvaluation.objects.values_list("evaluated_at", flat=True).first()
