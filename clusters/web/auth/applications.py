"""Pages to add an application, and to show its examples again without its secrets."""

import base64
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils.http import urlencode
from django.views.decorators.cache import never_cache
from django.views.decorators.debug import sensitive_variables
from django.views.decorators.http import require_http_methods, require_safe

from clusters.actions.applications import add_application
from clusters.core.auth.applications import (
    Application,
    ApplicationRequest,
    renewal_warnings,
)
from clusters.core.auth.enforcement import NOT_ENFORCED
from clusters.core.errors import ConflictError, PanelError, SpecError
from clusters.queries.applications import (
    AddedApplication,
    describe_application,
    describe_enabling,
    existing_application,
    expect_not_enforced,
    find_missing_certificate,
    issues_certificates,
)
from clusters.queries.authentication import is_auth_enabled
from clusters.queries.clusters.client_bundle import client_bundle
from clusters.queries.clusters.credential_examples import application_examples
from clusters.queries.clusters.detail import cluster_page
from clusters.queries.first_write import paste_blocks
from clusters.queries.message_times import marking_times
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import bundle_name
from clusters.web.auth.state import load_state
from clusters.web.clusters.certificates import zip_files
from clusters.web.managed_only import managed_only
from clusters.web.refusals import accepted_codes, refusal_context
from clusters.web.responses import (
    error_status,
    get_actor,
    handle_panel_errors,
    requires,
)
from clusters.web.single_submission import single_submission


@sensitive_variables()
@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@single_submission("cluster_auth")
@requires(add_application)
def add(request: HttpRequest, name: str) -> HttpResponse:
    """Show the form, or respond to it with the only copy of the secrets."""
    if request.method != "POST":
        return _render_form(request, name)
    wanted = ApplicationRequest(
        name=request.POST.get("name", ""),
        prefix=request.POST.get("prefix", "").strip() or None,
        login=request.POST.get("login", ""),
        accept=accepted_codes(request),
        must_exist="renew" in request.GET,
    )
    try:
        added = add_application(get_actor(request), name, wanted)
    except (SpecError, ConflictError) as error:
        return _render_form(request, name, error)
    context = _examples_context(name, added.application, is_enforced=added.is_enforced)
    context |= {
        "added": added,
        "is_renewal": wanted.must_exist,
        "bundle": _bundle(name, added),
        "paste_blocks": paste_blocks(cluster_page(name), added),
    }
    response = render(request, "clusters/auth/application.html", context)
    response["Content-Location"] = application_url(name, added.application.name)
    return response


@require_safe
@handle_panel_errors
@managed_only
def show(request: HttpRequest, name: str) -> HttpResponse:
    shown, user = load_state(request, name), request.GET.get("name", "")
    application = existing_application(name, user, shown.state)
    if application is None:
        return redirect("cluster_auth", name=name)
    context = _examples_context(name, application, is_enforced=shown.state.enabled)
    context |= {"shown": shown, "missing": find_missing_certificate(name, application)}
    return render(request, "clusters/auth/application.html", context)


def application_url(cluster: str, application: str) -> str:
    query = urlencode({"name": application})
    return f"{reverse('application', args=[cluster])}?{query}"


def _render_form(
    request: HttpRequest, name: str, error: PanelError | None = None
) -> HttpResponse:
    entered = request.POST if request.method == "POST" else request.GET
    is_renewal, accepted = "renew" in request.GET, accepted_codes(request)
    expected, has_tls = expect_not_enforced(name), issues_certificates(name)
    if is_renewal:
        expected = (*renewal_warnings(has_tls=has_tls), *expected)
    context: dict[str, Any] = refusal_context(error, expected) | {
        "name": name,
        "entered": entered,
        "is_renewal": is_renewal,
        "accepted": accepted,
        "expected": {p.code: translate(p.text) for p in expected},
        "accepts_expected": all(p.code in accepted for p in expected),
        "has_tls": has_tls,
    }
    is_refused = NOT_ENFORCED in {*context["expected"], *context["warnings"], *accepted}
    context["may_enable"] = not (is_refused or is_auth_enabled(name))
    status = error_status(error) if error else 200
    return render(request, "clusters/auth/application_add.html", context, status=status)


def _examples_context(
    name: str, application: Application, *, is_enforced: bool
) -> dict[str, Any]:
    page = cluster_page(name)
    return {
        "name": name,
        "application": application,
        "access": describe_application(application),
        "is_enforced": is_enforced,
        "after_enabling": "" if is_enforced else describe_enabling(name),
        "examples": application_examples(page, application, is_enforced=is_enforced),
    }


def _bundle(name: str, added: AddedApplication) -> dict[str, str] | None:
    """Return the zip inside a URL: the panel keeps no key to serve later."""
    if added.certificate is None:
        return None
    with marking_times(is_page=False):
        files = client_bundle(name, added.certificate)
    content = base64.b64encode(zip_files(files)).decode()
    return {
        "filename": f"{bundle_name(name, added.application.name)}.zip",
        "url": f"data:application/zip;base64,{content}",
    }
