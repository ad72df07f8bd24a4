"""Forms that take the code of a second factor."""

from http import HTTPStatus

from django import forms
from django.http import HttpResponse
from django.utils.translation import gettext_lazy as _

from clusters.actions.accounts.second_factor_codes import CodesLockedError
from clusters.core.errors import PanelError
from clusters.queries.texts import translate
from clusters.web.responses import INVALID


class CodeForm(forms.Form):
    """A TOTP or recovery code."""

    code = forms.CharField(
        label=_("Code"),
        max_length=40,
        help_text=_("From your authenticator app, or one of your recovery codes."),
        widget=forms.TextInput(
            attrs={
                "autocomplete": "one-time-code",
                "inputmode": "numeric",
                "autofocus": True,
            }
        ),
    )
    locked_seconds = 0

    def add_panel_error(self, error: PanelError) -> None:
        self.add_error("code", f"{translate(error.text)} {translate(error.advice)}")
        if isinstance(error, CodesLockedError):
            self.locked_seconds = error.seconds

    def set_status(self, response: HttpResponse) -> HttpResponse:
        """Give the page that shows this form the status of its errors."""
        if self.locked_seconds:
            response.status_code = HTTPStatus.TOO_MANY_REQUESTS
            response["Retry-After"] = self.locked_seconds
        elif self.errors:
            response.status_code = INVALID
        return response


class SetupForm(CodeForm):
    """The first code of a new secret, and the password of the account."""

    code = forms.CharField(
        label=_("Code"),
        max_length=40,
        help_text=_("The six digits that the app now shows."),
        widget=forms.TextInput(
            attrs={"autocomplete": "one-time-code", "inputmode": "numeric"}
        ),
    )
    password = forms.CharField(
        label=_("Your password"),
        strip=False,
        widget=forms.PasswordInput(attrs={"autocomplete": "current-password"}),
    )
