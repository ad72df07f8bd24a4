"""The request to adopt the running members."""

from clusters.api.fields import StrictCharField, StrictSerializer


class AdoptBody(StrictSerializer):
    """The differences to adopt."""

    fingerprint = StrictCharField(
        default="",
        allow_blank=True,
        max_length=16,
        help_text="The `outdated.fingerprint` you last read. The request is refused if "
        "it has changed since.",
    )
