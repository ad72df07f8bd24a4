"""Forms to add and edit a host. The actions validate their values."""

import re
from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import Problem
from clusters.core.hosts.access import Authentication
from clusters.core.hosts.addresses import Transport
from clusters.core.hosts.fields import HOST_FIELDS, parse_kind
from clusters.core.hosts.settings import SSH_FIELDS, TLS_FIELDS, get_field_names
from clusters.core.spec import HostKind
from clusters.form_edits import EditForm
from clusters.queries import HostPage, HostView
from clusters.queries.texts import translate

_KEY_FIELDS = ("private_key", "key")
_KINDS = {
    "systemd": (
        _("systemd units"),
        _("On any Linux machine with SSH. It needs neither Docker nor the internet."),
    ),
    "docker": (_("Containers"), _("On a Docker engine, over SSH or TLS.")),
    "process": (_("Processes"), _("On a machine that runs a worker of this panel.")),
}


class _HostField(forms.CharField):
    """A text that is not sent back to the browser if it may be a secret."""

    def __init__(self, name: str) -> None:
        row = HOST_FIELDS[name]
        super().__init__(
            label=translate(row.label),
            help_text=translate(row.help),
            max_length=row.max_input_length,
            required=False,
        )
        self._is_key = name in _KEY_FIELDS

    def prepare_value(self, value: Any) -> Any:
        text = value or ""
        # In an ssh command, a jump host's port comes before the host's user.
        login = re.sub(r"""(?::\d{1,5}|%h:%p)["']?\s""", " ", text).split("://")[-1]
        has_password = ":" in login.rpartition("@")[0] or "sshpass " in text
        is_secret = self._is_key or "PRIVATE KEY" in text or has_password
        return "" if is_secret else text


class HostForm(forms.Form):
    """The fields of every kind of host."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update({name: _HostField(name) for name in HOST_FIELDS})
        self.warnings: list[dict[str, str]] = []

    @property
    def has_ssh_options(self) -> bool:
        """Return whether the folded SSH fields have a value or an error."""
        return self._is_used(SSH_FIELDS)

    @property
    def has_tls_options(self) -> bool:
        return self._is_used(TLS_FIELDS)

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each error to its field, and collect the warnings."""
        for problem in problems:
            text = translate(problem.text)
            if problem.can_accept:
                self.warnings.append({"code": problem.code, "text": text})
            else:
                self.add_error(problem.field, text)

    def _is_used(self, names: Iterable[str]) -> bool:
        return any(
            self[name].value() or self.data.get(name) or name in self.errors
            for name in names
        )


class NewHostForm(HostForm):
    """A new host. Fields that its kind does not show are ignored."""

    kind = forms.ChoiceField(
        label=_("Members run as"),
        choices=[(kind, kind) for kind in _KINDS],
    )
    name = forms.CharField(
        label=_("Name"),
        max_length=100,
        required=False,
        help_text=_(
            "Lowercase letters, digits and hyphens. Default: from the address."
        ),
    )

    @staticmethod
    def initial_like(host: HostView | None) -> dict[str, str]:
        """Return the values that several similar hosts usually share."""
        if host is None:
            return {"kind": HostKind.SYSTEMD.value}
        shared = {"jump_host": host.jump_host, "jump_host_key": host.jump_host_key}
        return {"kind": host.kind, **shared}

    @property
    def kinds(self) -> list[dict[str, object]]:
        chosen = self["kind"].value()
        return [
            {"value": kind, "title": title, "text": text, "is_chosen": kind == chosen}
            for kind, (title, text) in _KINDS.items()
        ]

    @property
    def values(self) -> dict[str, str]:
        names = _get_shown_fields(parse_kind(self.cleaned_data["kind"]))
        return {name: self.cleaned_data[name] for name in ("name", "kind", *names)}


class EditHostForm(EditForm, HostForm):
    """A stored host, whose check may pin a fingerprint while the form is open."""

    use_panel_key = forms.BooleanField(
        label=_("Log in with the panel's key from now on"), required=False
    )

    def __init__(self, data: Any, *, host: HostPage) -> None:
        super().__init__(data, initial=dict(host.settings))
        self.host = host
        self.shown = _get_shown_fields(HostKind(host.kind))

    @property
    def can_use_panel_key(self) -> bool:
        is_ssh = Transport.of(self.host.address) == Transport.SSH
        return is_ssh and self.host.authentication != Authentication.PANEL_KEY

    @property
    def values(self) -> dict[str, str]:
        values = {
            name: value
            for name, value in self.changed_values.items()
            if name in self.shown and name in self.data
        }
        if self.cleaned_data["use_panel_key"]:
            values["private_key"] = ""
        return values


def _get_shown_fields(kind: HostKind) -> set[str]:
    transports = Transport if kind.capabilities.containers else [Transport.SSH]
    return {name for each in transports for name in get_field_names(kind, each)}
