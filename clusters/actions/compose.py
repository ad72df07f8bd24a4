"""Create a cluster from a Compose file."""

from collections.abc import Sequence
from dataclasses import replace

from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.submission import Actor
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.models import Operation
from clusters.queries.compose.import_preview import ImportView


@action("cluster.import", Policy.CHANGE_PANEL, cluster="view.request.name")
def import_cluster(
    actor: Actor, view: ImportView, *, accept: Sequence[str] = (), previewed: str = ""
) -> Operation:
    """Create the cluster that `queries.read_import` parsed from a file.

    Raises SpecError with all problems of the file, and then saves nothing.
    """
    if view.problems:
        raise SpecError(view.problems)
    if view.request is None:
        text = say("This file does not contain a cluster.")
        raise SpecError([Problem(field="compose", code="compose_empty", text=text)])
    request = replace(view.request, accept=(*view.request.accept, *accept))
    return create_cluster(actor, request, previewed=previewed)
