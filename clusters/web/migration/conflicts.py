"""The page that compares a late write with the target, and keeps one of them."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import ngettext
from django.views.decorators.debug import sensitive_variables
from django.views.decorators.http import require_http_methods

from clusters.actions.migration import conflicts
from clusters.core.errors import ConflictError
from clusters.queries.migration.views import get_migration
from clusters.web.responses import error_context, error_status, get_actor, requires


@sensitive_variables()
@require_http_methods(["GET", "HEAD", "POST"])
@requires(conflicts.read_conflict)
def resolve(request: HttpRequest, name: str) -> HttpResponse:
    """Show both sides. If they cannot be read, the target's can still be kept."""
    key, refusal, found = (request.POST or request.GET).get("key", ""), None, None
    if request.method == "POST":
        try:
            messages.success(request, _decide(request, name, key))
        except ConflictError as error:
            refusal = error
        else:
            return redirect("cluster_migration", name=name)
    try:
        found = conflicts.read_conflict(get_actor(request), name, key)
    except ConflictError as error:
        refusal = error
    row = get_migration(name)
    names, fingerprint = conflicts.list_conflict(get_actor(request), name, key)
    context = {
        "names": names,
        "fingerprint": found.fingerprint if found else fingerprint,
        "name": name,
        "key": key,
        "source": row.source_name,
        "target": row.target.name,
        "found": found,
        "keys": found.keys if found else (),
        "conflict": refusal and error_context(refusal),
    }
    status = error_status(refusal) if refusal else 200
    return render(request, "migration/conflict.html", context, status=status)


def _decide(request: HttpRequest, name: str, key: str) -> str:
    subject = get_actor(request), name, key
    fingerprint = request.POST.get("fingerprint", "")
    if request.POST.get("decision") != "overwrite":
        count = conflicts.keep_target(*subject, fingerprint=fingerprint)
        return ngettext(
            "The target keeps its own version of %(count)d key.",
            "The target keeps its own version of %(count)d keys.",
            count,
        ) % {"count": count}
    count = conflicts.overwrite_target(*subject, fingerprint=fingerprint)
    return ngettext(
        "The target now has the source's version of %(count)d key.",
        "The target now has the source's version of %(count)d keys.",
        count,
    ) % {"count": count}
