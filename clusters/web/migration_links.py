"""Link from an operation's page to the migration that it is part of."""

from urllib.parse import urlencode

from django.http import HttpRequest
from django.urls import reverse

from clusters.models import Operation
from clusters.queries import OperationProgress
from clusters.queries.migration.links import find_migration_target, is_unpaired_source
from clusters.web.parameters import text_param

# The create form's parameter that names the source for which it creates a target.
SOURCE = "migration_source"


def remember_new_target(request: HttpRequest, create: Operation) -> None:
    """Keep it in the session, since a migration is stored only by its first request."""
    if source := text_param(request.POST, SOURCE):
        request.session[SOURCE] = {str(create.pk): source}


def migration_url(request: HttpRequest, operation: OperationProgress) -> str:
    if target := find_migration_target(operation.id):
        return reverse("cluster_migration", args=[target])
    source = request.session.get(SOURCE, {}).get(operation.id)
    if not (source and operation.cluster_exists and is_unpaired_source(source)):
        return ""
    query = urlencode({"to": operation.cluster})
    return f"{reverse('cluster_migration', args=[source])}?{query}"
