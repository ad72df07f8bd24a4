"""Time patched calls against Django's own, in a seeded home; print JSON pairs."""

import json
import os
import sys
import time
import uuid
from collections.abc import Callable

import django
from django.db import transaction
from django.db.models import Prefetch, prefetch_related_objects
from django.db.models.functions import Now

CALLS = 1000


def seconds_of(call: Callable[[int], object]) -> float:
    """Time the calls in one transaction, rolled back so that no sync counts."""
    with transaction.atomic():
        began = time.perf_counter()
        for number in range(CALLS):
            call(number)
        transaction.set_rollback(True)
        return time.perf_counter() - began


def main(count: int) -> None:
    os.environ["DJANGO_SETTINGS_MODULE"] = "etcdpanel.settings"
    django.setup()
    from clusters.models import Cluster, Event, Member, event
    from clusters.queries import cluster_rows

    line = {"operation_id": uuid.uuid4(), "level": "info", "code": "a", "step": 1}
    line |= {"text": {}, "data": {}}
    cluster = Cluster.objects.first()

    def prefetch(_: int) -> None:
        vars(cluster).pop("_prefetched_objects_cache", None)
        members = Member.objects.select_related("host", "observation")
        prefetch_related_objects([cluster], Prefetch("members", members))

    sides = {
        f"compiled_writes: {CALLS} log lines": (
            lambda number: event._insert(number=number, **line),
            lambda number: Event.objects.create(number=number, at=Now(), **line),
        ),
        f"prefetch: a cluster's members, {CALLS} times": (
            lambda _: cluster_rows._prefetch_members(cluster),
            prefetch,
        ),
    }
    found = {
        name: [{"ours": seconds_of(a), "theirs": seconds_of(b)} for _ in range(count)]
        for name, (a, b) in sides.items()
    }
    sys.stdout.write(json.dumps(found))


if __name__ == "__main__":
    main(int(sys.argv[1]))
