"""Response serializers for findings and their remedies."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.advice.views import FindingView, RemedyView


@derived_from(RemedyView)
class RemedyAnswer(Answer):
    """One way to resolve a finding."""

    kind = described(
        "`client`, `manual`, or what to do in the panel, such as `rotate_ca`."
    )
    commands = described("Commands or etcd flags.")
    options = described("The etcd options that it sets.")
    link = described("Path of the panel's page for it, or empty.")


@derived_from(FindingView)
class FindingAnswer(Answer):
    """One problem of a cluster."""

    severity = described("`info`, `warning` or `critical`.")
    remedies = RemedyAnswer(many=True, help_text="The best is first.")
    operation = described("ID of the failed operation that it is about, or empty.")
