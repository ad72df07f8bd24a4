"""Dump and load of a journal: rows, snapshot files and fake engine of an operation."""

import json
import re
from datetime import datetime
from itertools import chain

from django.apps import apps
from django.core import serializers
from django.core.management.color import no_style
from django.db import connection, transaction
from django.utils import timezone

from clusters import queries
from clusters.engine.health import full_check
from clusters.models import Cluster, Installation, Operation

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d")


def _models():
    models = apps.get_app_config("clusters").get_models()
    return [model for model in models if not model._meta.proxy]


def dump(operation, server, home):
    rows = chain.from_iterable(model.objects.order_by("pk") for model in _models())
    files = [path for path in (home / "snapshots").rglob("*") if path.is_file()]
    return {
        "at": timezone.now().isoformat(),
        "operation": str(operation.pk),
        "kind": str(operation.kind),
        "rows": json.loads(serializers.serialize("json", rows)),
        "files": {str(f.relative_to(home)): f.read_bytes().hex() for f in files},
        "requests": list(server.requests),
    }


def load(journal, server, home):
    """Load a journal and return its operation, as if its worker had just died."""
    server.replay(journal["requests"])
    for name, content in journal["files"].items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_bytes(bytes.fromhex(content))
    age = timezone.now() - datetime.fromisoformat(journal["at"])
    rows = [_shift_timestamps(row, age) for row in journal["rows"]]
    with transaction.atomic(), connection.cursor() as cursor:
        Installation.objects.all().delete()
        for row in serializers.deserialize("python", rows, ignorenonexistent=True):
            row.save(force_insert=True)
        for statement in connection.ops.sequence_reset_sql(no_style(), _models()):
            cursor.execute(statement)
    return Operation.objects.get(pk=journal["operation"])


def _shift_timestamps(row, age):
    def moved(time):
        return (datetime.fromisoformat(time[0]) + age).isoformat(timespec="seconds")

    if row["model"] == "clusters.snapshot":  # must match its manifest file
        return row
    return json.loads(TIME.sub(moved, json.dumps(row)))


def outcome():
    """Return the status and version of every member, by cluster."""
    found = {}
    for cluster in Cluster.objects.all():
        full_check.observe_cluster(cluster)
        members = queries.cluster_page(cluster.name).members
        found[cluster.name] = {m.name: f"{m.status} {m.version}" for m in members}
    return found
