"""Restore the newest data, a time or a revision of a cluster, in one operation."""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit.context import add_details
from clusters.actions.backups.listing import await_first_listings
from clusters.actions.backups.past_keys import advising_earlier_data, locate_revision
from clusters.actions.backups.point_in_time import (
    choose_after_check,
    choose_test_host,
    preview_point,
)
from clusters.actions.backups.restore import (
    build_restore_params,
    require_confirmation,
    start_with_params,
)
from clusters.actions.backups.restore_dry_run import read_point_in_place
from clusters.actions.backups.restore_new import create_from_snapshot
from clusters.actions.lookup import require_current_definition
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor, hash_request, run_idempotent
from clusters.core.backups.choice import Choice
from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.key_validation import revision_problems
from clusters.core.backups.restore_settings import UNCHANGED, RestoreSettings
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.models import Operation, Snapshot
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import discarded_writes_warning
from clusters.queries.backups.point_in_time_checks import (
    Moment,
    as_new_warnings,
    point_key_problems,
    require_stored,
)
from clusters.queries.backups.restore_preview import (
    build_restore_request,
    successor_notes,
)
from clusters.queries.backups.restore_validation import unusable_problems


@action("cluster.restore", Policy.CHANGE_MANAGED_CLUSTER, cluster="name")
def restore_point_in_place(
    actor: Actor,
    name: str,
    moment: Moment,
    *,
    confirm: str,
    raise_revision: bool = True,
    accept: Sequence[str] = (),
) -> Operation:
    """Return a cluster to one of its own moments; `confirm` is its name."""
    await_first_listings()
    kind, target = OperationKind.RESTORE, moment.parse(name)
    cluster = target.require_cluster()
    require_confirmation(name, confirm)
    request = {
        "name": name,
        "moment": asdict(moment),
        "raise_revision": raise_revision,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
    }

    def submit() -> Operation:
        choice, warnings = choose_after_check(actor, target)
        require_current_definition(cluster, kind)
        _, problems = read_point_in_place(actor, name, preview_point(choice, target))
        require_accepted((*warnings, *problems), accept)
        report_advisory([discarded_writes_warning(cluster, choice.revision)])
        params = build_restore_params(cluster) | _build_params(choice)
        return start_with_params(actor, kind, request, params)

    return run_idempotent(actor, kind, request, submit)


@action(
    "cluster.restore_as_new", Policy.CHANGE_PANEL, cluster="new_name", target="name"
)
def restore_point_as_new(
    actor: Actor,
    name: str,
    moment: Moment,
    new_name: str,
    *,
    hosts: Sequence[str] = (),
    accept: Sequence[str] = (),
    settings: RestoreSettings = UNCHANGED,
) -> Operation:
    """Create a cluster with the data of a moment. The old one need not exist."""
    await_first_listings()
    kind, target = OperationKind.CREATE, moment.parse(name)
    # `latest` moves on, so a repeated request is recognized by what was asked.
    asked = {"source": name, "moment": asdict(moment), "name": new_name}
    asked |= {"hosts": list(hosts), "settings": settings.as_json()}

    def submit() -> Operation:
        choice, warnings = choose_after_check(actor, target)
        row = require_stored(name, choice.revision, _find_source(choice))
        request = build_restore_request(row, new_name, hosts, accept, settings)
        point = _build_params(choice).get("point", {})
        chosen = as_new_warnings(row, preview_point(choice, target))
        found = (*warnings, *chosen, *successor_notes(row, name))
        require_accepted(found, accept)
        with transaction.atomic():
            operation = create_from_snapshot(actor, replace(request, point=point), row)
            operation.request_hash = hash_request(kind, asked)
            operation.save(update_fields=["request_hash"])
        return operation

    return run_idempotent(actor, kind, asked, submit)


@action("cluster.restore_keys", Policy.CHANGE_CLUSTER, cluster="name")
def restore_point_keys(
    actor: Actor,
    name: str,
    moment: Moment,
    selection: KeySelection,
    *,
    revision: int = 0,
    accept: Sequence[str] = (),
) -> Operation:
    """Write the selected keys as they were, except those written after `revision`.

    Without a `revision`, the keys are compared once the snapshot has been written.
    """
    await_first_listings()
    kind, target = OperationKind.RESTORE_KEYS, moment.parse(name)
    cluster = target.require_cluster()
    require_permitted(name, kind)
    selection = selection.accepting(accept)
    problems = (*point_key_problems(selection), *revision_problems(revision, minimum=0))
    require_accepted(problems, accept)
    request = {
        "name": name,
        "moment": asdict(moment),
        "selection": selection.as_json(),
        "revision": revision,
    }
    add_details(selection=None, **selection.as_json())

    def submit() -> Operation:
        with advising_earlier_data(name, selection):
            choice, warnings = choose_after_check(actor, target)
        if choice.source is None:  # only etcd can have it
            locate_revision(cluster, selection, choice.revision, "", is_live=True)
        unverified = unusable_problems(row) if (row := _find_source(choice)) else ()
        require_accepted((*warnings, *unverified), accept)
        params = _build_params(choice) | {"cluster_id": cluster.etcd_id}
        if "point" in params:
            params |= choose_test_host(name, cluster, choice)
        return start_with_params(actor, kind, request, params)

    return run_idempotent(actor, kind, request, submit)


def _find_source(choice: Choice) -> Snapshot | None:
    return Snapshot.objects.get(key=choice.source.key) if choice.source else None


def _build_params(choice: Choice) -> dict[str, Any]:
    """Leave out the `point` if the source has exactly that data."""
    point = choice.as_request()
    add_details(revision=choice.revision)
    is_exact = choice.source and choice.source.revision == choice.revision
    return {"snapshot": point["snapshot"], **({} if is_exact else {"point": point})}
