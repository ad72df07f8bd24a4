"""One object of each kind, so that a request to any route can reach its action."""

import functools
from contextlib import contextmanager
from types import SimpleNamespace

from django.apps import apps
from django.contrib.auth.models import Group, User
from django.core.cache import cache
from django.db import connection, transaction

from clusters import actions
from clusters.actions.notifications.channels import ChannelRequest
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.cluster_finding import (
    Severity,
)
from clusters.core.tls_state import INITIAL_TLS
from clusters.models import (
    AlertRuleOverride,
    ApiToken,
    AuditEntry,
    CheckupDismissal,
    Host,
)
from clusters.models.tls.authorities import create_authority
from tests.routes.rows import CANARY
from tests.support import builders
from tests.support.alerts.stored_alerts import store_silence
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.stored_snapshots import store_snapshot
from tests.web import discovery_builders

# They change with any request, or only carry one to a worker.
_VOLATILE = {
    *("AuditEntry", "LogEntry", "Session", "AccessAttempt"),
    *("LoginTrial", "Installation"),
}
# These are no settings: saving an unchanged form changes them too.
_BOOKKEEPING = ("generation", "is_settled", "due_at", "needs_current_alerts")


def store_objects(home):
    """Store the objects, and return the URL parameters that name them."""
    actor = builders.make_actor()
    cluster = builders.cluster_row("a", tls=INITIAL_TLS.as_json(), sealed_login="x")
    create_authority(cluster, 1)
    builders.record_observations(cluster)
    builders.host_row("spare", "process")
    Host.objects.filter(name="spare").update(is_drained=True, engine_id="old")
    store = discovery_builders.external("prod")
    discovery_builders.managed("registry", "v2")
    webhook = f"http://user:{CANARY}@127.0.0.1:9/{CANARY}?key={CANARY}"
    channel = actions.add_channel(actor, ChannelRequest(name="on-call", url=webhook))
    actions.set_heartbeat(actor, webhook)
    where = DestinationAddress(address="s3://bucket/a", endpoint="https://127.0.0.1:9")
    secrets = DestinationSecrets(
        access_key=CANARY, secret_key=CANARY, passphrase=CANARY
    )
    actions.add_destination(
        actor, destination_request(name="a", where=where, secrets=secrets)
    )
    AlertRuleOverride.objects.create(rule="slow_disk", is_enabled=False)
    CheckupDismissal.objects.create(
        cluster=cluster,
        code="no_offsite_backup",
        severity=next(iter(Severity)),
        dismissed_at="2030-01-01T00:00Z",
    )
    Group.objects.create(name="a")
    user = User.objects.create_user("app")
    actions.create_token("app", "a")
    snapshot = store_snapshot(home, cluster="a", cluster_uuid=str(cluster.pk))
    remote = builders.snapshot_row("a", hours=2)
    remote.is_here = False
    remote.save()
    return {
        "remote_snapshot_id": remote.pk,
        "user_id": user.pk,
        "key": ApiToken.objects.get(user=user).token_key,
        "channel_id": channel.id,
        "snapshot_id": snapshot.pk,
        "operation_id": builders.end(builders.operation_row("a"), "failed").pk,
        "silence_id": store_silence(cluster=cluster).pk,
        "token_id": discovery_builders.token(store).pk,
        "serial": actions.issue_certificate(actor, "a", name="app").serial,
    }


def dump_state(ignored=_BOOKKEEPING):
    """Return every stored row, without the fields that any request changes.

    The rows stay as the database returns them: decoding costs more than most requests.
    """
    tables = []
    with connection.cursor() as cursor:
        for statement in _select_statements(ignored):
            cursor.execute(statement)
            tables.append(cursor.fetchall())
    return tables


@functools.cache
def _select_statements(ignored):
    statements = []
    for model in apps.get_models():
        if model.__name__ not in _VOLATILE and model._meta.app_label != "knox":
            names = (field.attname for field in model._meta.concrete_fields)
            kept = [name for name in names if name not in {"last_used", *ignored}]
            rows = model._base_manager.order_by("pk").values_list(*kept)
            statements.append(str(rows.query))
    return statements


@contextmanager
def rolled_back():
    """Undo the block's writes; the result then has its new audit `entries`."""
    cache.clear()  # the rate limits
    result = SimpleNamespace(entries=[])
    with transaction.atomic():
        known = list(AuditEntry.objects.values_list("pk", flat=True))
        yield result
        result.entries = list(AuditEntry.objects.exclude(pk__in=known))
        transaction.set_rollback(True)
