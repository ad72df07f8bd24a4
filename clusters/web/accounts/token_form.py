"""The form for a new API token."""

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.queries.accounts import token_cluster_choices
from clusters.web.accounts.forms import ActionForm

_PERIODS = [
    (7, _("7 days")),
    (30, _("30 days")),
    (90, _("90 days")),
    (365, _("1 year")),
]


class ClusterNamesField(forms.MultipleChoiceField):
    """Accepts any name, so that the action can report a cluster that was deleted."""

    def valid_value(self, value: str) -> bool:  # noqa: ARG002
        return True


class TokenForm(ActionForm):
    """The name, lifetime and limits of a new API token."""

    name = forms.CharField(
        label=_("Name"),
        max_length=60,
        help_text=_("The token's purpose, such as the name of a script."),
    )
    days = forms.TypedChoiceField(
        label=_("Expires after"), choices=_PERIODS, coerce=int, initial=90
    )
    read_only = forms.BooleanField(required=False)
    clusters = ClusterNamesField(required=False)

    @property
    def cluster_choices(self) -> list[tuple[str, bool]]:
        """Return each name and whether it is selected.

        A selected cluster stays after its deletion: an empty selection means all.
        """
        selected = set(self["clusters"].value() or ())
        names = sorted(selected.union(token_cluster_choices()))
        return [(name, name in selected) for name in names]

    def clean_clusters(self) -> list[str] | None:
        return self.cleaned_data["clusters"] or None
