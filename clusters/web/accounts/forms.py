"""Forms for users and deletion confirmation."""

from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import SpecError
from clusters.form_edits import EditForm
from clusters.models.roles import UserRole
from clusters.queries.accounts import ROLES
from clusters.queries.texts import translate


class ActionForm(forms.Form):
    """A form whose values are validated by an action."""

    def add_spec_error(self, error: SpecError) -> None:
        """Add each problem to its field, or else as a non-field error."""
        for problem in error.problems:
            field = problem.field if problem.field in self.fields else None
            self.add_error(field, translate(problem.text))


class UserForm(EditForm, ActionForm):
    """A user's settings; field names match those in the action's problems."""

    name = forms.CharField(
        label=_("User name"),
        max_length=150,
        help_text=_("Letters, digits and @ . + - _"),
    )
    role = forms.ChoiceField(
        label=_("Role"),
        choices=[(role, label) for role, (label, _sentence) in ROLES.items()],
        initial=UserRole.OPERATOR,
    )
    is_active = forms.BooleanField(label=_("Active"), required=False, initial=True)

    @property
    def roles(self) -> list[dict[str, Any]]:
        chosen = self["role"].value()
        return [
            {"value": role, "word": label, "text": text, "is_chosen": role == chosen}
            for role, (label, text) in ROLES.items()
        ]


class ConfirmForm(ActionForm):
    """Confirmation by typing the name."""

    confirm = forms.CharField(required=False, max_length=150)
