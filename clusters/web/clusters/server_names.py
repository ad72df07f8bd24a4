"""The page that changes the extra names in a cluster's server certificates."""

from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters import actions
from clusters.core.errors import SpecError
from clusters.core.tls.extra_names import FIELD
from clusters.form_edits import Edit, StoredWords
from clusters.forms import NameList
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate
from clusters.web.responses import get_actor, refusal_status, requires


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_cluster)
def change(request: HttpRequest, name: str) -> HttpResponse:
    """Show or submit the form."""
    cluster = find_cluster(name)
    stored = "\n".join(cluster.server_names)
    edit = Edit(request.POST, {FIELD: StoredWords(_("Extra server names"), stored)})
    context = {"name": name, "edit": edit, "names": edit.data.get(FIELD, stored)}
    if request.method != "POST" or edit.conflicts:
        return _render_form(request, context)
    try:
        names = NameList(required=False).clean(edit.data.get(FIELD, ""))
        actions.change_cluster(
            get_actor(request), name, {FIELD: names}, cluster.generation
        )
    except forms.ValidationError as error:
        return _render_form(request, context, " ".join(error.messages))
    except SpecError as error:
        texts = (translate(problem.text) for problem in error.problems)
        return _render_form(request, context, " ".join(texts))
    messages.success(
        request, _("Saved. The members get their new certificates within seconds.")
    )
    return redirect("cluster_security", name=name)


def _render_form(
    request: HttpRequest, context: dict[str, Any], error: str = ""
) -> HttpResponse:
    status = refusal_status(context["edit"]) if request.method == "POST" else 200
    template = "clusters/security/server_names.html"
    return render(request, template, context | {"error": error}, status=status)
