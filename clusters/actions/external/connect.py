"""Connect a cluster that already runs."""

import json
from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from typing import Any

from django.db import IntegrityError, transaction
from django.utils.crypto import salted_hmac
from django.views.decorators.debug import sensitive_variables

from clusters.actions.acceptance import require_accepted
from clusters.actions.external.examination import (
    authorize_tunnel,
    examine_by_worker,
    lock_tunnel_host,
    settings_problems,
)
from clusters.actions.policy import Policy, action
from clusters.actions.submission import (
    Actor,
    authorize,
    concurrent_change_error,
    require_idle,
    run_idempotent,
    start_operation,
)
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.external.metrics_findings import metrics_url_problems
from clusters.core.external.metrics_urls import format_metrics_urls
from clusters.core.external.request import ConnectRequest
from clusters.core.external.settings import SECRET_FIELDS, ConnectionSettings
from clusters.core.external.validation import build_settings
from clusters.core.names import RESERVED, is_dns_label
from clusters.core.provisioning.validation import (
    dns_label_message,
)
from clusters.core.spec import HostKind
from clusters.core.text import say
from clusters.models import Cluster, ExternalCluster, Operation
from clusters.models.operation import OperationKind
from clusters.queries.external.preview import (
    ConnectionPreview,
    destination_warnings,
    preview_connection,
)
from clusters.queries.provisioning.names import name_problems


@sensitive_variables()
def examine_external_cluster(
    actor: Actor, request: ConnectRequest
) -> ConnectionPreview:
    """Have a worker examine the cluster, and save nothing. The name may be empty.

    SpecError has the problems of the request, or the cause of a failed connection.
    """
    authorize(actor)
    settings = _authorize_and_parse(actor, request, needs_name=False)
    taken = name_problems(request.name, has_members=True) if request.name else ()
    if problems := [*taken, *settings_problems(settings)]:
        raise SpecError(problems)
    found = examine_by_worker(settings)
    if problems := list(metrics_url_problems(found)):
        raise SpecError(problems)
    return preview_connection(settings, found)


@sensitive_variables()
@action("cluster.connect", Policy.CHANGE_PANEL, cluster="request.name")
def connect_cluster(actor: Actor, request: ConnectRequest) -> Operation:
    """Save the settings and start the operation that examines the cluster.

    Unless it succeeds, the cluster and its credentials are deleted again.
    """
    settings = _authorize_and_parse(actor, request, needs_name=True)
    recorded = {
        "name": request.name,
        "endpoints": list(settings.endpoints),
        "via": settings.via,
        "server_name": settings.server_name,
        "has_credentials": any(getattr(settings, name) for name in SECRET_FIELDS),
        "accept": sorted(request.accept),
    }
    covered = asdict(settings)
    # Left out if empty, so that a request matches its record from an earlier version.
    if metrics_urls := covered.pop("metrics_urls"):
        recorded["metrics_urls"] = metrics_urls
    # A keyed digest lets the idempotency key cover the credentials, without making a
    # password guessable from the database.
    digest = salted_hmac(__name__, json.dumps(covered), algorithm="sha256")
    hashed = recorded | {"credentials": digest.hexdigest()}
    submit = partial(_submit, actor, settings, recorded, hashed)
    return run_idempotent(actor, OperationKind.CONNECT, hashed, submit)


def retry_connect(actor: Actor, old: Operation) -> Operation:
    """Repeat a connect that did not succeed, unless it had credentials."""
    recorded = old.request
    if recorded["has_credentials"]:
        raise ConflictError(
            say("The credentials were deleted when the connect did not succeed."),
            code="credentials_deleted",
            advice=say("Connect the cluster again, with its credentials."),
        )
    request = ConnectRequest(
        name=recorded["name"],
        endpoints=tuple(recorded["endpoints"]),
        via=recorded["via"],
        server_name=recorded["server_name"],
        metrics_urls=format_metrics_urls(recorded.get("metrics_urls", {})),
        accept=tuple(recorded["accept"]),
    )
    return connect_cluster(actor, request)


def _authorize_and_parse(
    actor: Actor, request: ConnectRequest, *, needs_name: bool
) -> ConnectionSettings:
    if request.via.strip():
        authorize_tunnel(actor)
    checks_name = needs_name or request.name
    problems = list(_name_format_problems(request.name)) if checks_name else []
    try:
        settings = build_settings(request)
    except SpecError as error:
        raise SpecError([*problems, *error.problems]) from None
    if problems:
        raise SpecError(problems)
    return settings


def _name_format_problems(name: str) -> Iterator[Problem]:
    if not is_dns_label(name):
        yield Problem(field="name", code="name_invalid", text=dns_label_message())
    elif name in RESERVED:
        text = say("“{name}” is reserved; choose another name.", name=name)
        yield Problem(field="name", code="name_reserved", text=text)


def _submit(
    actor: Actor,
    settings: ConnectionSettings,
    recorded: dict[str, Any],
    hashed: dict[str, Any],
) -> Operation:
    name, accept = recorded["name"], recorded["accept"]
    try:
        with transaction.atomic():
            lock_tunnel_host(settings)
            require_accepted(_problems(name, settings), accept)
            cluster = _save_cluster(actor, name, settings)
            operation = start_operation(actor, OperationKind.CONNECT, cluster, hashed)
            operation.request = recorded
            operation.save(update_fields=["request"])
    except IntegrityError as error:  # the name was taken concurrently
        require_idle(name)
        raise concurrent_change_error(name) from error
    return operation


def _problems(name: str, settings: ConnectionSettings) -> Iterator[Problem]:
    if taken := name_problems(name, has_members=True):
        require_idle(name)
        yield from taken
    yield from settings_problems(settings)
    yield from destination_warnings()


def _save_cluster(actor: Actor, name: str, settings: ConnectionSettings) -> Cluster:
    cluster = Cluster.objects.create(
        name=name, size=0, host_kind=HostKind.EXTERNAL, created_by=actor.user
    )
    external = ExternalCluster(cluster=cluster)
    external.set_settings(settings)
    external.save()
    return cluster
