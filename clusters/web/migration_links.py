"""Link the create form and an operation's page to their migration."""

from typing import Any
from urllib.parse import urlencode

from django.http import HttpRequest
from django.urls import reverse

from clusters.core.migration.options import (
    DifferenceCode,
    access_differences,
    list_differences,
)
from clusters.models import Operation
from clusters.queries import OperationProgress, PlanPreview
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.migration.differences import load_source_settings
from clusters.queries.migration.links import find_migration_target, is_unpaired_source
from clusters.queries.texts import translate
from clusters.web.parameters import text_param

# The create form's parameter that names the source for which it creates a target.
SOURCE = "migration_source"


def remember_new_target(request: HttpRequest, create: Operation) -> None:
    """Keep it in the session, since a migration is stored only by its first request."""
    if source := text_param(request.POST, SOURCE):
        request.session[SOURCE] = {str(create.pk): source}


def target_form_context(
    request: HttpRequest, plan: PlanPreview | None
) -> dict[str, Any]:
    """Return what the create form shows if it creates a migration's target."""
    source = text_param(request.POST or request.GET, SOURCE)
    if not (source and is_unpaired_source(source)):
        return {SOURCE: source}
    spec = plan.spec if plan else None
    known = load_source_settings(find_cluster(source))
    found = (
        (
            *access_differences(known, spec),
            *list_differences(known, spec.name, spec.version, spec.options),
        )
        if spec
        else ()
    )
    shown = (one for one in found if one.code != DifferenceCode.OPTIONS_UNREAD)
    return {
        SOURCE: source,
        "source_differences": [{"message": translate(one.text)} for one in shown],
    }


def migration_url(request: HttpRequest, operation: OperationProgress) -> str:
    if target := find_migration_target(operation.id):
        return reverse("cluster_migration", args=[target])
    source = request.session.get(SOURCE, {}).get(operation.id)
    if not (source and operation.cluster_exists and is_unpaired_source(source)):
        return ""
    query = urlencode({"to": operation.cluster})
    return f"{reverse('cluster_migration', args=[source])}?{query}"
