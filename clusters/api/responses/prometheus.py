"""The response of Prometheus' service discovery."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.prometheus.targets import TargetGroup


@derived_from(TargetGroup)
class TargetGroupAnswer(Answer):
    """One member, in the format of Prometheus' `http_sd_configs`."""

    targets = described("HOST:PORT of its client port.")
    labels = described(
        "`cluster`, `member` and `__scheme__`; `host` and `zone` if it has them."
    )
