"""The fields of the connection form, with their messages and what was entered."""

from collections.abc import Sequence
from dataclasses import dataclass

from django.utils.translation import gettext as _

from clusters.core.errors import Problem
from clusters.core.external.metrics_urls import format_metrics_urls
from clusters.form_edits import Stored, StoredLines, StoredWords
from clusters.queries.external.details import ExternalView
from clusters.queries.texts import translate
from clusters.web.external.draft import Draft


@dataclass(frozen=True, kw_only=True, slots=True)
class FieldView:
    """One field. It tells whether a credential is there, but never has its value."""

    name: str
    label: str
    help: str
    errors: list[str]
    notes: list[str]
    path: str
    file_name: str
    is_entered: bool
    is_stored: bool
    is_removed: bool


def field_views(
    draft: Draft,
    stored: ExternalView | None,
    errors: Sequence[Problem],
    notes: Sequence[Problem],
) -> dict[str, FieldView]:
    """Return the fields by name; `stored` is the connection that is being changed."""
    kept = _stored_credentials(stored)
    entered = draft.credentials
    return {
        name: FieldView(
            name=name,
            label=label,
            help=help_text,
            errors=[translate(p.text) for p in errors if p.field == name],
            notes=[translate(p.text) for p in notes if p.field == name],
            path="" if entered.get(name) else draft.paths.get(name, ""),
            file_name=draft.file_names.get(name, "") if entered.get(name) else "",
            is_entered=bool(entered.get(name)),
            is_stored=name in kept and name not in entered,
            is_removed=name in kept and entered.get(name) == "",
        )
        for name, (label, help_text) in _labels().items()
    }


def describe_stored(stored: ExternalView) -> dict[str, Stored]:
    """Return the fields that the form is filled from; none is a credential."""
    labels = {name: label for name, (label, _help) in _labels().items()}
    metrics_urls = "\n".join(format_metrics_urls(stored.metrics_urls))
    return {
        "endpoints": StoredWords(labels["endpoints"], "\n".join(stored.endpoints)),
        "metrics_urls": StoredLines(labels["metrics_urls"], metrics_urls),
    } | {
        name: Stored(labels[name], getattr(stored, name))
        for name in ("user", "via", "server_name")
    }


def _stored_credentials(stored: ExternalView | None) -> set[str]:
    if stored is None:
        return set()
    present = {
        "ca": stored.has_ca,
        "certificate": stored.has_certificate,
        "key": stored.has_certificate,
        "password": stored.has_password,
    }
    return {name for name, is_present in present.items() if is_present}


def _labels() -> dict[str, tuple[str, str]]:
    return {
        "command": (
            _("etcdctl command"),
            _(
                "Paste it as you have it, with sudo, kubectl exec or ETCDCTL_ "
                "variables. It is only read, never run."
            ),
        ),
        "name": (
            _("Name"),
            _("The cluster's name in the panel: lowercase letters, digits and dashes."),
        ),
        "endpoints": (
            _("Endpoints"),
            _(
                "Client URLs as the panel's machine reaches them, one per line. One is "
                "enough to start: the next step offers the others."
            ),
        ),
        "metrics_urls": (
            _("Metrics URLs"),
            _(
                "Only if the client port serves no metrics, as with k3s and RKE2. One "
                "per line: a URL on its endpoint's host, or ENDPOINT=URL."
            ),
        ),
        "via": (
            _("SSH tunnel"),
            _(
                "For etcd that listens only on loopback or a private network. The "
                "endpoints are then dialed from this host."
            ),
        ),
        "ca": (_("CA certificate"), "--cacert"),
        "certificate": (_("Client certificate"), "--cert"),
        "key": (_("Client key"), "--key"),
        "server_name": (
            _("Server name"),
            _(
                "Only if the endpoints' addresses are not in the members' "
                "certificates: a name that is."
            ),
        ),
        "user": (
            _("etcd user"),
            _("The user needs the root role, which etcd requires for snapshots."),
        ),
        "password": (
            _("Password"),
            _("The password is tested now, stored encrypted and never shown again."),
        ),
    }
