"""The expiry of the final snapshots that a delete takes by default."""

from datetime import timedelta

from django.utils import timezone

from clusters.core.provisioning.final_snapshot import EXPIRES, FINAL_SNAPSHOT_DAYS
from clusters.engine.job import Job
from clusters.models import Operation


def find_expiry(job: Job) -> int:
    """Return when a snapshot that the operation takes now expires, or 0."""
    operation = job.operation.partition("/")[0]  # it may be OPERATION/STEP
    if not Operation.objects.filter(pk=operation, request__has_key=EXPIRES).exists():
        return 0
    return int((timezone.now() + timedelta(days=FINAL_SNAPSHOT_DAYS)).timestamp())
