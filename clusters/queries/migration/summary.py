"""What REST and commands tell about a planned or running migration."""

from dataclasses import asdict
from typing import Any

from clusters.core.errors import SpecError
from clusters.core.request import ClusterRequest
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.migration.prepare import certificate_advice, target_request
from clusters.queries.migration.validation import source_problems
from clusters.queries.migration.views import MigrationView
from clusters.queries.texts import translate


def propose_target(name: str, target: str) -> ClusterRequest:
    """Return the request that creates a target, unless the source cannot be moved."""
    source = find_cluster(name)
    if errors := [each for each in source_problems(source) if not each.can_accept]:
        raise SpecError(errors)
    return target_request(source, target)


def describe_certificates(source: str, target: str) -> str:
    return translate(certificate_advice(find_cluster(source), find_cluster(target)))


def summarize_migration(view: MigrationView) -> dict[str, Any]:
    """Return the view's fields, with advice on certificates if the source is known."""
    is_known = view.is_source_connected
    advice = describe_certificates(view.source, view.target) if is_known else ""
    return asdict(view) | {"certificate_advice": advice}
