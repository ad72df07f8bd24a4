"""Forms for a channel and for the heartbeat. The actions validate their values."""

from collections.abc import Iterable

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.actions.notifications.channels import ChannelRequest
from clusters.core.errors import Problem
from clusters.core.network.urls import MAX_URL_LENGTH
from clusters.core.notifications.channel_settings import MAX_NAME_LENGTH
from clusters.form_edits import EditForm
from clusters.queries.texts import translate


class _ActionForm(forms.Form):
    """Shows the problems that an action found."""

    def add_problems(self, problems: Iterable[Problem]) -> None:
        for problem in problems:
            self.add_error(problem.field, translate(problem.text))


class ChannelForm(EditForm, _ActionForm):
    """The settings of a channel. An empty URL keeps the current one."""

    name = forms.CharField(label=_("Name"), max_length=MAX_NAME_LENGTH, required=False)
    url = forms.CharField(
        label=_("URL"),
        max_length=MAX_URL_LENGTH,
        required=False,
        help_text=_("Stored encrypted, and never shown again."),
    )
    min_severity = forms.ChoiceField(
        label=_("Alerts to send"),
        choices=[
            ("warning", _("Warning and critical")),
            ("critical", _("Critical only")),
        ],
    )
    language = forms.ChoiceField(
        label=_("Language of the messages"),
        choices=[("en", "English"), ("zh-hans", "简体中文")],
    )
    enabled = forms.BooleanField(label=_("Send alerts to this channel"), required=False)
    send_key_names = forms.BooleanField(
        label=_("Name the keys that fill or load a cluster"), required=False
    )

    def to_request(self) -> ChannelRequest:
        values = self.changed_values if self.initial else self.cleaned_data
        return ChannelRequest(**values | {"url": values.get("url") or None})


class HeartbeatForm(_ActionForm):
    """The heartbeat URL."""

    url = forms.CharField(
        label=_("URL"),
        max_length=MAX_URL_LENGTH,
        required=False,
        help_text=_("Stored encrypted, and never shown again."),
    )
