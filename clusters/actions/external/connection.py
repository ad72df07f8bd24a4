"""Change the endpoints or credentials of an external cluster."""

from dataclasses import replace
from functools import partial

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now
from django.views.decorators.debug import sensitive_variables

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record_settings, subjects
from clusters.actions.enqueue import enqueue_cluster_check
from clusters.actions.external.examination import (
    authorize_tunnel,
    examine_by_worker,
    lock_tunnel_host,
    settings_problems,
)
from clusters.actions.lookup import find_cluster, require_generation
from clusters.actions.policy import Policy, action
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
    require_idle,
)
from clusters.core.errors import Problem, SpecError
from clusters.core.external.endpoint_errors import OTHER_CLUSTER
from clusters.core.external.examination import Examination
from clusters.core.external.metrics_findings import metrics_url_problems
from clusters.core.external.request import ConnectionChange
from clusters.core.external.settings import SECRET_FIELDS, ConnectionSettings
from clusters.core.external.validation import change_settings, needs_admin
from clusters.core.text import say
from clusters.models import Cluster, ExternalCluster, MetricScrape
from clusters.models.external_clusters.examinations import store_examination
from clusters.models.secrets.credentials import LoginLostError
from clusters.queries.external.connection_choices import require_connection
from clusters.queries.external.preview import ConnectionPreview, preview_connection


@sensitive_variables()
@action("cluster.change_connection", Policy.CHANGE_CLUSTER, cluster="name")
def change_connection(
    actor: Actor,
    name: str,
    change: ConnectionChange,
    *,
    generation: int | None = None,
    dry_run: bool = False,
) -> ConnectionPreview:
    """Save the changed settings if a worker reaches the same cluster with them.

    SpecError has the problems of the change, the cause of a failed connection, or the
    warnings to accept. A dry run returns those warnings and saves nothing.
    """
    cluster = _find_connected_cluster(name)
    require_generation(cluster, generation)
    current = _read_settings(cluster.external)
    if needs_admin(current, change):
        authorize_tunnel(actor)
    settings = change_settings(current, change)
    if problems := tuple(settings_problems(settings)):
        raise SpecError(problems)
    found = _examine_same_cluster(cluster, settings)
    # A stored metrics URL that fails must not block a change, as of a certificate.
    unchanged = dict(settings.metrics_urls.items() & current.metrics_urls.items())
    if problems := tuple(metrics_url_problems(found, unchanged)):
        raise SpecError(problems)
    preview = preview_connection(settings, found, connected_as=name)
    if dry_run:
        return preview
    require_accepted(preview.warnings, (*change.accept, *cluster.accepted))
    with transaction.atomic():
        before = subjects.connection({"name": name})
        _save(cluster, settings, found)
        after = subjects.connection({"name": name})
        record_settings(
            actor,
            replace(after, hidden=_get_secrets(settings)),
            before=replace(before, hidden=_get_secrets(current)),
        )
    return preview


def _get_secrets(settings: ConnectionSettings) -> dict[str, object]:
    return {name: getattr(settings, name) for name in SECRET_FIELDS}


def _find_connected_cluster(name: str) -> Cluster:
    cluster = find_cluster(name)
    require_connection(name)
    if not cluster.etcd_id:
        require_idle(name)
    return cluster


def _read_settings(external: ExternalCluster) -> ConnectionSettings:
    """Return the settings; without lost credentials, so that they can be replaced."""
    try:
        return external.to_settings()
    except LoginLostError:
        return ConnectionSettings(
            endpoints=tuple(external.endpoints),
            via=external.via.name if external.via else "",
            server_name=external.server_name,
            metrics_urls=external.metrics_urls,
        )


def _examine_same_cluster(
    cluster: Cluster, settings: ConnectionSettings
) -> Examination:
    """Examine the settings; another cluster is refused before it gets a password."""
    try:
        return examine_by_worker(settings, int(cluster.etcd_id or "0", 16))
    except SpecError as error:
        if error.problems[0].code != OTHER_CLUSTER:
            raise
    text = say(
        "These settings lead to another cluster than {name}, whose ID is {expected}. "
        "If you restored it, accept its new ID first. Otherwise correct the endpoints, "
        "or connect the other cluster under another name.",
        name=cluster.name,
        expected=cluster.etcd_id,
    )
    raise SpecError([Problem(field="endpoints", code="other_cluster", text=text)])


def _save(cluster: Cluster, settings: ConnectionSettings, found: Examination) -> None:
    rows = Cluster.objects.filter(
        pk=cluster.pk, generation=cluster.generation, etcd_id=cluster.etcd_id
    )
    with transaction.atomic():
        lock_tunnel_host(settings)
        if problems := tuple(settings_problems(settings)):
            raise SpecError(problems)
        if not rows.update(generation=F("generation") + 1, next_check_at=None):
            raise concurrent_change_error(cluster.name)
        external = ExternalCluster.objects.select_for_update().get(pk=cluster.pk)
        if external.metrics_urls != settings.metrics_urls:
            # Without their problems, members are scraped again without a backoff.
            MetricScrape.objects.filter(pk=cluster.pk, version__gt=0).update(
                problems={}, next_scrape_at=Now(), version=F("version") + 1
            )
        external.set_settings(settings)
        external.save()
        store_examination(external, found)
        transaction.on_commit(partial(enqueue_cluster_check, cluster.pk))
