"""The form that restores a snapshot as a new cluster."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from django.http import HttpRequest, QueryDict
from django.utils.translation import gettext as _

from clusters import queries
from clusters.core.backups.restore_settings import RestoreSettings, raised_quota
from clusters.core.clients.advertising import find_open_address
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.etcd.options import OPTIONS, OTHER_FIELD, OTHER_OPTIONS
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.hosts.default_host import with_default_host
from clusters.core.network.urls import is_loopback
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.spec import ANY_ADDRESS
from clusters.core.text import say
from clusters.forms import OPTION_FIELDS, option_texts, request_fields
from clusters.models import Snapshot
from clusters.queries.backups.restore_preview import successor_notes
from clusters.queries.backups.restore_request import default_request
from clusters.queries.backups.restore_tls import (
    PASSWORD_NEEDED,
    RestoredCas,
    default_tls,
    needs_password,
)
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.provisioning.previews import ClusterEvaluation
from clusters.queries.texts import translate
from clusters.web.option_forms import PREFIX, BaseOptionsForm
from clusters.web.tls_default import OFF, SHOWN_DEFAULT, with_tls_default
from clusters.web.who_connects import (
    ADDRESS,
    WhoConnects,
    read_who_connects,
    who_connects_fields,
)

_PORTS = ("client_ports", "peer_ports")
_FIELDS = ("name", "version", "size", *_PORTS)
# The value of the button that only shows the form again.
PREVIEW = "preview"
KEEP_REVISION = "keep_revision"


class RestoreForm(BaseOptionsForm):
    """The name and settings of the new cluster."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        super().__init__(values)
        self.fields.update(request_fields({n: CLUSTER_FIELDS[n] for n in _FIELDS}))
        self.fields.update(who_connects_fields())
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
            "tls": bool(self.data.get("tls")) if "tls_shown" in self.data else None,
            "new_cas": "new_cas" in self.data,
        }
        kept = {"raise_revision": False} if KEEP_REVISION in self.data else {}
        return RestoreSettings.from_values(
            {**values, "options": options, **tls, **kept}
        )

    @property
    def has_option_errors(self) -> bool:
        return any(name.startswith(PREFIX) for name in self.errors)


def handled_fields(request: HttpRequest) -> tuple[str, ...]:
    """Return the fields whose errors this form shows, if it was the one submitted."""
    names = (*OPTION_FIELDS, *OTHER_OPTIONS, *REFUSED)
    own = (*_FIELDS, ADDRESS, *(PREFIX + name for name in names))
    return own if _was_sent(request) else ()


def is_submission(request: HttpRequest) -> bool:
    """Return whether the request asks for a restore, and not for a preview."""
    return request.method == "POST" and request.POST.get("way") != PREVIEW


def read_form(request: HttpRequest, row: Snapshot | None) -> tuple[str, dict[str, Any]]:
    """Return the new cluster's name, and the other arguments of the action.

    `row` is the snapshot that provides the defaults. Without one, the action refuses.
    """
    data: QueryDict = request.POST
    if row:
        default, candidates = default_request(row), host_candidates()
        who = _read_who_connects(request, default, candidates)
        if who.problems:
            raise SpecError(who.problems)
        data = _with_defaults(request, who, default)
    form = RestoreForm(data)
    if not form.is_valid():
        text = say("Correct the marked fields.")
        raise SpecError([Problem(field="", code="invalid", text=text)])
    lists = {name: data.getlist(name) for name in ("hosts", "accept")}
    return form.cleaned_data["name"], {**lists, "settings": form.settings()}


def form_context(
    request: HttpRequest,
    row: Snapshot,
    source: str,
    error: SpecError | ConflictError | None,
    known: Iterable[Problem] = (),
    clone_notes: Iterable[Problem] | None = None,
) -> dict[str, Any]:
    """Return the form with the snapshot's defaults, or as submitted with errors.

    `source` is the cluster that was asked for. After a cut-over, the row is another's.
    """
    default, environment = default_request(row), queries.load_environment()
    quota = raised_quota(default.options, row.size)
    options = {**default.options, **({QUOTA: quota} if quota else {})}
    values: dict[str, Any] = {
        "name": _new_name(source),
        # A clone chooses it for its hosts.
        "version": default.version if clone_notes is None else "",
        "size": default.size,
        **{PREFIX + name: text for name, text in option_texts(options).items()},
    }
    who = _read_who_connects(request, default, environment.offers)
    data = _with_defaults(request, who, default)
    form = RestoreForm(values | data.dict())
    found = _evaluate(form, default, who, environment)
    problems = (
        *(
            error.problems
            if isinstance(error, SpecError) and _was_sent(request)
            else ()
        ),
        *who.problems,
        *(p for p in (*found.problems, *found.warnings) if p.field == ADDRESS),
    )
    _add_errors(form, problems, data.getlist("accept"))
    warnings = {p.code: False for p in (*known, *problems) if p.needs_acceptance}
    warnings |= dict.fromkeys(data.getlist("accept"), True)
    notes = successor_notes(row, source) if clone_notes is None else clone_notes
    return {
        "form": form,
        "client_ports": ", ".join(str(pair[0]) for pair in default.preferred_ports),
        "peer_ports": ", ".join(str(pair[1]) for pair in default.preferred_ports),
        "hosts": _host_choices(who, environment.offers),
        "lacks_only_name": {p.field for p in problems} == {"name"},
        "who": who,
        "version": default.version,
        "reachability": found.plan.reachability if found.plan else "",
        "tls": _tls_choices(data, row),
        "keeps_revision": KEEP_REVISION
        in (data if _was_sent(request) else request.GET),
        "has_users": row.manifest["authentication"],
        "has_hosts": bool(default.hosts),
        "notes": [(p.code, translate(p.text)) for p in notes],
        "raised_quota": None if _was_sent(request) else quota,
        "warnings": list(warnings.items()),
    }


def _add_errors(
    form: RestoreForm, problems: Iterable[Problem], accepted: Collection[str]
) -> None:
    for problem in problems:
        field, message = form.field_of(problem), translate(problem.text)
        is_new = message not in form.errors.get(field, ())
        if field and is_new and not (problem.can_accept and problem.code in accepted):
            form.add_error(field, message)


def _read_who_connects(
    request: HttpRequest,
    default: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
) -> WhoConnects:
    """On other hosts, the old cluster's own address gives way to theirs."""
    data = request.POST if _was_sent(request) else QueryDict()
    names = data.getlist("hosts") or with_default_host(default, candidates).hosts
    hosts = [candidates[name] for name in names if name in candidates]
    address = default.bind_address
    is_specific = address != ANY_ADDRESS and not is_loopback(address)
    if is_specific and set(names) != set(default.hosts):
        address = find_open_address(hosts) or address
    return read_who_connects(data, hosts, default=address)


def _with_defaults(
    request: HttpRequest, who: WhoConnects, default: ClusterRequest
) -> QueryDict:
    """Return the form data. TLS is the snapshot's, or on once the user opens it."""
    data = request.POST
    if not _was_sent(request):
        data = QueryDict(f"{SHOWN_DEFAULT}={OFF}&tls_shown=1")
    is_opened = who.is_remote and bool(who.chosen or who.entered)
    return with_tls_default(
        who.fill_in(data),
        default=default.tls or is_opened,
        keeps_on=is_submission(request),
    )


def _evaluate(
    form: RestoreForm,
    default: ClusterRequest,
    who: WhoConnects,
    environment: queries.ProvisioningEnvironment,
) -> ClusterEvaluation:
    """Plan the cluster as far as it decides who can connect."""
    if not form.is_valid() or who.problems:
        return ClusterEvaluation()
    settings = form.settings()
    request = ClusterRequest(
        name=form.cleaned_data["name"],
        size=settings.size or default.size,
        hosts=tuple(host.name for host in who.hosts),
        bind_address=who.address,
        tls=default.tls if settings.tls is None else settings.tls,
    )
    return queries.evaluate_cluster(request, environment)


def _tls_choices(data: QueryDict, row: Snapshot) -> dict[str, Any]:
    """Return the CAs that the new cluster gets, and what the user may change."""
    tls = default_tls(row, "")
    has_tls = tls.cas != RestoredCas.NONE
    return {
        "note": translate(tls.reason),
        "password_note": translate(PASSWORD_NEEDED) if needs_password(row) else "",
        "is_optional": row.manifest.get("uploaded") or not has_tls,
        "is_on": bool(data.get("tls")),
        "shown_default": data.get(SHOWN_DEFAULT, ""),
        "keeps_cas": tls.cas == RestoredCas.SAME,
        "new_cas": "new_cas" in data,
    }


def _host_choices(
    who: WhoConnects, candidates: Mapping[str, HostCandidate]
) -> list[tuple[HostCandidate, bool]]:
    """Return the hosts to offer, each with whether it is chosen."""
    chosen = {host.name for host in who.hosts}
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


def _new_name(name: str) -> str:
    """Suggest the old cluster's name, or else a free one."""
    return queries.free_name(name[:36]) if queries.is_taken(name) else name
