"""The response of Prometheus' service discovery."""

from rest_framework.serializers import CharField, DictField, ListField

from clusters.api.responses.base import Answer


class TargetGroupAnswer(Answer):
    """One member, in the format of Prometheus' `http_sd_configs`."""

    targets = ListField(child=CharField(), help_text="HOST:PORT of its client port.")
    labels = DictField(
        child=CharField(),
        help_text="`cluster`, `member` and `__scheme__`; `host` and `zone` if it has "
        "them.",
    )
