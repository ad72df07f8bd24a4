"""The requests to adopt running members."""

from clusters.api.fields import StrictCharField, StrictSerializer, StringListField


class AdoptBody(StrictSerializer):
    """The differences to adopt."""

    fingerprint = StrictCharField(
        default="",
        allow_blank=True,
        max_length=16,
        help_text="The `outdated.fingerprint` you last read. The request is refused if "
        "it has changed since.",
    )


class ClusterTakeoverBody(StrictSerializer):
    """The confirmation of a takeover."""

    confirm = StrictCharField(
        default="",
        allow_blank=True,
        max_length=100,
        help_text="The name of the cluster. A dry run needs none.",
    )
    panel = StrictCharField(
        default="",
        allow_blank=True,
        max_length=36,
        help_text="ID of the panel that created it, if several use this name.",
    )
    accept = StringListField(default=(), help_text="Codes of accepted warnings.")
