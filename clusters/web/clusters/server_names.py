"""The page that changes the extra names in a cluster's server certificates."""

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters import actions
from clusters.core.errors import SpecError
from clusters.core.tls.extra_names import FIELD
from clusters.forms import NameList
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate
from clusters.web.parameters import parse_number
from clusters.web.responses import INVALID, get_actor, requires


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_cluster)
def change(request: HttpRequest, name: str) -> HttpResponse:
    """Show or submit the form."""
    actor = get_actor(request)
    if request.method != "POST":
        return _render_form(request, name)
    generation = parse_number(request.POST.get("generation", "")) or None
    try:
        names = NameList(required=False).clean(request.POST.get(FIELD, ""))
        actions.change_cluster(actor, name, {FIELD: names}, generation)
    except forms.ValidationError as error:
        return _render_form(request, name, " ".join(error.messages))
    except SpecError as error:
        texts = (translate(problem.text) for problem in error.problems)
        return _render_form(request, name, " ".join(texts))
    messages.success(
        request, _("Saved. The members get their new certificates within seconds.")
    )
    return redirect("cluster_security", name=name)


def _render_form(request: HttpRequest, name: str, error: str = "") -> HttpResponse:
    cluster = find_cluster(name)
    context = {
        "name": cluster.name,
        "names": request.POST.get(FIELD, "\n".join(cluster.server_names)),
        "generation": request.POST.get("generation", cluster.generation),
        "error": error,
    }
    template = "clusters/security/server_names.html"
    return render(request, template, context, status=INVALID if error else 200)
