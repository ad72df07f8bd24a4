"""Show and submit the forms that change authentication. No password is sent back."""

from dataclasses import replace

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import URLPattern, path
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods

from clusters.actions.authentication import change_auth
from clusters.core.errors import ConflictError, PanelError, SpecError
from clusters.queries.advisory import collect_advisory
from clusters.queries.texts import translate
from clusters.web.auth import applications, state
from clusters.web.auth.forms import FORMS, AuthForm
from clusters.web.refusals import accepted_codes, flash_advisory, refusal_context
from clusters.web.responses import error_status, get_actor, requires

_PASSWORD_FIELDS = ("password", "root_password", "repeated")


@sensitive_post_parameters(*_PASSWORD_FIELDS)
@require_http_methods(["GET", "HEAD", "POST"])
@requires(change_auth)
def edit(request: HttpRequest, name: str, form: AuthForm) -> HttpResponse:
    actor = get_actor(request)
    if request.method != "POST":
        return _render_form(request, name, form)
    try:
        change = form.parse(request.POST, request.GET.get("name", ""))
        with collect_advisory() as reported:
            change_auth(actor, name, replace(change, accept=accepted_codes(request)))
    except (SpecError, ConflictError) as error:
        return _render_form(request, name, form, error)
    messages.success(request, str(form.done))
    flash_advisory(request, reported)
    if application := request.GET.get("application"):
        return redirect(applications.application_url(name, application))
    return redirect("cluster_auth", name=name)


def _render_form(
    request: HttpRequest, name: str, form: AuthForm, error: PanelError | None = None
) -> HttpResponse:
    shown, subject = state.load_state(request, name), request.GET.get("name", "")
    if form.needs_subject and not (subject and shown.is_known):
        if error is not None:
            raise error
        return redirect("cluster_auth", name=name)
    context = form.context(name, shown, subject)
    expected, accepted = context.pop("warnings", ()), accepted_codes(request)
    entered = request.POST.copy()
    had_password = [entered.pop(field, [""])[0] for field in _PASSWORD_FIELDS]
    context |= refusal_context(error, expected) | {
        "name": name,
        "shown": shown,
        "subject": subject,
        "is_posted": request.method == "POST",
        "had_password": any(had_password),
        "entered": entered,
        "chosen": dict(entered.lists()),
        "accepted": accepted,
        # The browser requires these, so that a password need not be entered again.
        "expected": {p.code: translate(p.text) for p in expected},
        "accepts_expected": all(p.code in accepted for p in expected),
    }
    status = error_status(error) if error else 200
    return render(request, form.template, context, status=status)


def routes() -> list[URLPattern]:
    base = "clusters/<slug:name>/"
    return [
        path(f"{base}auth/", state.show, name="cluster_auth"),
        path(f"{base}auth/add-application/", applications.add, name="application_add"),
        path(f"{base}auth/application/", applications.show, name="application"),
        *(path(base + f.path, edit, {"form": f}, name=f.url_name) for f in FORMS),
    ]
