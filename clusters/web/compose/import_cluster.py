"""The Compose import page, with a preview of how the file was interpreted."""

from dataclasses import dataclass, replace
from uuid import uuid4

from django.core.files.uploadedfile import UploadedFile
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.core.compose.decoding import decode
from clusters.core.compose.importer import SEVERAL_CLUSTERS
from clusters.core.compose.settings import ROOT_PASSWORD
from clusters.core.errors import ConflictError, IdempotencyError, SpecError
from clusters.core.hosts.default_host import choose_default_host
from clusters.queries.compose.import_preview import ImportView
from clusters.queries.compose.yaml_io import MAX_COMPOSE_SIZE, MAX_FILE_BYTES
from clusters.queries.hosts.candidates import default_host
from clusters.web.compose.import_forms import KEEP, ImportForm
from clusters.web.parameters import text_param
from clusters.web.provisioning.forms import INITIAL_VALUES
from clusters.web.provisioning.plan_form import BaseProposal, Blocker, plan_differences
from clusters.web.responses import (
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
)
from clusters.web.who_connects import (
    ANSWER,
    WhoConnects,
    read_who_connects,
)


@dataclass(kw_only=True, slots=True)
class ImportProposal(BaseProposal):
    """The import form, the result of reading the file, and the plan."""

    form: ImportForm
    who: WhoConnects
    view: ImportView | None = None

    @property
    def env_file(self) -> str:
        """Return the `.env` to show again, with only the variables that etcd needs."""
        return self.view.needed if self.view and not self._has_root_password else ""

    @property
    def _has_root_password(self) -> bool:
        if self.view and self.view.request:
            return bool(self.view.request.root_password)
        files = (self.form.data.get(name, "") for name in ("compose", "env_file"))
        return any(ROOT_PASSWORD in text for text in files)

    @property
    def clears_env_file(self) -> bool:
        """Return whether the `.env` is cleared because the Compose file is unreadable.

        Without that file, no variable is known to be safe to show. It is also cleared
        if it may hold root's password, which a default must not replace unnoticed.
        """
        is_read = self.view is not None and self.view.request is not None
        is_kept = (is_read and not self._has_root_password) or self.env_file
        return bool(self.form.data.get("env_file")) and not is_kept

    @property
    def lost_env_file(self) -> bool:
        """Return whether the variables were cleared and not entered again."""
        return "cleared-env_file" in self.form.data and not self.form.data.get(
            "env_file"
        )

    @property
    def max_bytes(self) -> int:
        """Return the upload size limit; UTF-16 takes two bytes per character."""
        return 2 * MAX_COMPOSE_SIZE

    @property
    def has_token(self) -> bool:
        """Return whether there is a discovery token to keep or renew."""
        view = self.view
        has_discovery = view is not None and bool(
            view.discovery_url or view.needs_renewal
        )
        return has_discovery or "discovery" in self.form.errors

    @property
    def settings(self) -> tuple[str, ...]:
        """Summarize the collapsed settings section."""
        version = self.form.data.get("version", "")[:40]
        env_file = gettext("with a .env") if self.env_file else gettext("no .env")
        release = f"etcd {version}" if version else gettext("version from the file")
        return (release, env_file)

    @property
    def waiting(self) -> Blocker | None:
        if self.view is not None:
            return None
        return Blocker("notes-compose", gettext("Paste a Compose file first"))

    @property
    def lacks_setting(self) -> bool:
        """Return whether the file needs a `.env` or a choice between clusters."""
        problems = self.view.problems if self.view else ()
        return any(
            p.code in {"compose_variable_missing", SEVERAL_CLUSTERS} for p in problems
        )


@sensitive_post_parameters("compose", "env_file")
@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def create(request: HttpRequest) -> HttpResponse:
    """Show the form with the import preview, or create the cluster."""
    if request.method != "POST":
        return _render_form(request, _evaluate(_initial_data()))
    data = _with_upload(request)
    if request.POST.get("intent") == "plan":
        return _render_form(request, _evaluate(data))
    return _handle_create(request, data)


@sensitive_post_parameters("compose", "env_file")
@require_POST
@handle_panel_errors
def preview(request: HttpRequest) -> HttpResponse:
    """Render the live preview beside the form."""
    context = {"proposal": _evaluate(_with_upload(request))}
    return render(request, "imports/_preview.html", context)


def _initial_data() -> QueryDict:
    data = QueryDict(mutable=True)
    data["name"] = queries.free_name("imported")
    data["host"] = default_host()
    data["discovery"] = KEEP
    data["auto_defragment"] = INITIAL_VALUES["auto_defragment"]
    return data


def _with_upload(request: HttpRequest) -> QueryDict:
    """Return the form data, with uploaded files replacing the text fields."""
    data = request.POST.copy()
    for name, field in (("file", "compose"), ("env", "env_file")):
        upload = request.FILES.get(name)
        if isinstance(upload, UploadedFile) and upload.size:
            data[field] = decode(upload.read(MAX_FILE_BYTES + 1))
    return data


def _evaluate(data: QueryDict) -> ImportProposal:
    form = ImportForm(data)
    form.is_valid()
    environment = queries.load_environment()
    offers = environment.offers
    name = data.get("host") or choose_default_host(offers.values())
    hosts = [offers[name]] if name in offers else []
    who = read_who_connects(data, hosts)
    proposal = ImportProposal(form=form, hosts=environment.hosts, who=who)
    if not form.has_file:
        return proposal
    view = form.read(environment)
    if view.request is not None:  # the file's address is the default
        who = read_who_connects(data, hosts, default=view.request.bind_address)
        if who.address != who.default:
            view = form.read(environment, who.address)
    proposal.view, proposal.who = view, who
    form.add_problems((*view.problems, *who.problems))
    if view.request is not None:
        accept = (*view.request.accept, *form.accepted)
        proposal.evaluate(replace(view.request, accept=accept), environment)
    return proposal


def _handle_create(request: HttpRequest, data: QueryDict) -> HttpResponse:
    proposal = _evaluate(data)
    if proposal.view is None:
        proposal.form.add_error("compose", _("Paste a Compose file or choose one."))
        return _render_form(request, proposal, status=INVALID)
    if (
        proposal.lost_env_file
        or proposal.who.problems
        or ANSWER in proposal.form.errors
    ):
        return _render_form(request, proposal, status=INVALID)
    actor = get_actor(request, text_param(request.POST, "key"))
    try:
        operation = actions.import_cluster(
            actor,
            proposal.view,
            accept=proposal.form.accepted,
            previewed=_previewed_fingerprint(data, proposal),
        )
    except SpecError as error:
        if not proposal.problem_fields:
            proposal.form.add_problems(error.problems)
        return _render_form(request, proposal, status=INVALID)
    except (ConflictError, IdempotencyError) as error:
        return _render_form(
            request, proposal, status=error_status(error), conflict=error
        )
    return redirect("operation", operation_id=operation.pk)


def _previewed_fingerprint(data: QueryDict, proposal: ImportProposal) -> str:
    """Return the shown plan's fingerprint, or "" if the values changed since."""
    same = data.get("answers") == proposal.answers
    return text_param(data, "previewed") if same else ""


def _render_form(
    request: HttpRequest,
    proposal: ImportProposal,
    *,
    status: int = 200,
    conflict: ConflictError | IdempotencyError | None = None,
) -> HttpResponse:
    fresh = str(uuid4())
    is_used = isinstance(conflict, IdempotencyError)
    shown_plan = request.POST.get("seen", "")
    context = {
        "proposal": proposal,
        "key": fresh if is_used else request.POST.get("key") or fresh,
        "is_refused": status == INVALID,
        "conflict": error_context(conflict) if conflict else None,
        "differences": plan_differences(shown_plan, proposal.plan)
        if conflict and conflict.code == "plan_changed" and proposal.plan
        else (),
    }
    return render(request, "imports/form.html", context, status=status)
