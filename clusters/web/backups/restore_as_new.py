"""The form that restores a snapshot as a new cluster."""

from collections.abc import Iterable, Mapping
from typing import Any

from django.http import HttpRequest
from django.utils.translation import gettext as _

from clusters import queries
from clusters.core.backups.restore_settings import RestoreSettings, raised_quota
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.etcd.options import OPTIONS, OTHER_FIELD, OTHER_OPTIONS
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.hosts.default_host import with_default_host
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.text import say
from clusters.forms import OPTION_FIELDS, option_texts, request_fields
from clusters.queries.backups.restore_preview import successor_notes
from clusters.queries.backups.restore_request import default_request
from clusters.queries.backups.restore_tls import (
    PASSWORD_NEEDED,
    RestoredCas,
    default_tls,
    needs_password,
)
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.texts import translate
from clusters.web.option_forms import PREFIX, BaseOptionsForm

_PORTS = ("client_ports", "peer_ports")
_FIELDS = ("name", "version", "size", *_PORTS)


class RestoreForm(BaseOptionsForm):
    """The name and settings of the new cluster."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        super().__init__(values)
        self.fields.update(request_fields({n: CLUSTER_FIELDS[n] for n in _FIELDS}))
        self.fields["version"].help_text = _("The snapshot's etcd version or newer.")
        for name in _PORTS:
            self.fields[name].help_text = _(
                "One per member, separated by commas. Default: free ports, preferably "
                "those of the old cluster if it was deleted."
            )
        self.add_aria_attributes()

    def settings(self) -> RestoreSettings:
        """Return the settings. An emptied option is removed, an absent one
        inherited.
        """
        values = self.cleaned_data
        submitted = {n: values[PREFIX + n] for n in OPTIONS if PREFIX + n in self.data}
        options = {
            name: None if value == "" else value for name, value in submitted.items()
        }
        if OTHER_FIELD in self.data:
            options |= dict.fromkeys([*OTHER_OPTIONS, *REFUSED]) | values[OTHER_FIELD]
        tls = {
            # A checkbox that is not shown keeps the default.
            "tls": "tls" in self.data if "tls_shown" in self.data else None,
            "new_cas": "new_cas" in self.data,
        }
        return RestoreSettings.from_values({**values, "options": options, **tls})

    @property
    def has_option_errors(self) -> bool:
        return any(name.startswith(PREFIX) for name in self.errors)


def handled_fields(request: HttpRequest) -> tuple[str, ...]:
    """Return the fields whose errors this form shows, if it was the one submitted."""
    names = (*OPTION_FIELDS, *OTHER_OPTIONS, *REFUSED)
    return (*_FIELDS, *(PREFIX + n for n in names)) if _was_sent(request) else ()


def read_form(request: HttpRequest) -> tuple[str, dict[str, Any]]:
    """Return the new cluster's name, and the other arguments of the action."""
    form = RestoreForm(request.POST)
    if not form.is_valid():
        text = say("Correct the marked fields.")
        raise SpecError([Problem(field="", code="invalid", text=text)])
    lists = {name: request.POST.getlist(name) for name in ("hosts", "accept")}
    return form.cleaned_data["name"], {**lists, "settings": form.settings()}


def form_context(
    request: HttpRequest,
    snapshot: queries.SnapshotRow,
    error: SpecError | ConflictError | None,
    known: Iterable[Problem] = (),
) -> dict[str, Any]:
    """Return the form with the snapshot's defaults, or as submitted with errors."""
    default, row = default_request(snapshot.id), get_snapshot(snapshot.id)
    quota = raised_quota(default.options, snapshot.size)
    options = {**default.options, **({QUOTA: quota} if quota else {})}
    values: dict[str, Any] = {
        "name": _new_name(snapshot),
        "version": default.version,
        "size": default.size,
        **{PREFIX + name: text for name, text in option_texts(options).items()},
    }
    notes = successor_notes(row, snapshot.cluster)
    context: dict[str, Any] = {
        "client_ports": ", ".join(str(pair[0]) for pair in default.preferred_ports),
        "peer_ports": ", ".join(str(pair[1]) for pair in default.preferred_ports),
        "hosts": _host_choices(request, default),
        "tls": _tls_choices(request, snapshot),
        "notes": [(p.code, translate(p.text)) for p in notes],
    }
    warnings = {problem.code: False for problem in known}
    if not _was_sent(request):
        context |= {"raised_quota": quota, "warnings": list(warnings.items())}
        return {**context, "form": RestoreForm(values)}
    form = RestoreForm(values | request.POST.dict())
    problems = error.problems if isinstance(error, SpecError) else ()
    for problem in problems:
        if field := form.field_of(problem):
            form.add_error(field, translate(problem.text))
    warnings |= {problem.code: False for problem in problems if problem.can_accept}
    warnings |= dict.fromkeys(request.POST.getlist("accept"), True)
    return {**context, "form": form, "warnings": list(warnings.items())}


def _tls_choices(request: HttpRequest, snapshot: queries.SnapshotRow) -> dict[str, Any]:
    """Return the CAs that the new cluster gets, and what the user may change."""
    row = get_snapshot(snapshot.id)
    tls = default_tls(row, "")
    has_tls = tls.cas != RestoredCas.NONE
    return {
        "note": translate(tls.reason),
        "password_note": translate(PASSWORD_NEEDED) if needs_password(row) else "",
        "is_optional": snapshot.uploaded or not has_tls,
        "is_on": "tls" in request.POST if _was_sent(request) else has_tls,
        "keeps_cas": tls.cas == RestoredCas.SAME,
        "new_cas": "new_cas" in request.POST,
    }


def _host_choices(
    request: HttpRequest, default: ClusterRequest
) -> list[tuple[HostCandidate, bool]]:
    """Return the hosts to offer, each with whether it is chosen."""
    candidates = host_candidates()
    chosen = with_default_host(default, candidates).hosts
    if _was_sent(request):
        chosen = tuple(request.POST.getlist("hosts")) or chosen
    return [
        (host, name in chosen)
        for name, host in sorted(candidates.items())
        if name in chosen or (host.is_usable and not host.is_drained)
    ]


def _was_sent(request: HttpRequest) -> bool:
    return request.method == "POST" and request.POST.get("way") not in {
        "in_place",
        "keys",
    }


def _new_name(snapshot: queries.SnapshotRow) -> str:
    """Suggest a free name; an uploaded snapshot keeps its cluster's if available."""
    name = snapshot.cluster
    if snapshot.uploaded and not queries.is_taken(name):
        return name
    return queries.free_name(name[:36])
