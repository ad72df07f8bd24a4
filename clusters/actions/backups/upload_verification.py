"""Verify an uploaded snapshot on a host that could run a cluster from it."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.submission import Actor, run_idempotent, start_operation
from clusters.core.provisioning.builder import build_spec
from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind
from clusters.queries.backups.restore_request import request_from_snapshot
from clusters.queries.discovery.resources import discovery_resources
from clusters.queries.hosts.candidates import host_candidates


def verify_uploaded_snapshot(actor: Actor, row: Snapshot) -> Operation:
    """Start a test restore of a snapshot that has no cluster.

    Raises SpecError if no host fits.
    """
    request = {"name": row.cluster_name, "snapshot": row.key}
    return run_idempotent(
        actor, OperationKind.PROVE, request, partial(_start, actor, row, request)
    )


def _start(actor: Actor, row: Snapshot, request: Mapping[str, Any]) -> Operation:
    default = request_from_snapshot(row, row.cluster_name, (), ())
    cluster_request = replace(default, tls=False)  # there is no cluster to have CAs
    spec = build_spec(cluster_request, host_candidates(), discovery_resources())
    with transaction.atomic():
        operation = start_operation(
            actor, OperationKind.PROVE, row.cluster_name, request
        )
        operation.request = {**request, "spec": spec.as_json()}
        operation.save(update_fields=["request"])
    return operation
