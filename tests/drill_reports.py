"""Stored reports of recovery drills, for tests of their interfaces."""

import uuid

from clusters.core.backups.drill import (
    DRILL,
    ComparedWith,
    DrillReport,
    FaultyFile,
    FileFault,
)
from clusters.core.text import say
from clusters.models import DrillResult
from tests import builders

SEGMENT = "shop-eu/7-9.log"
PASSED = DrillReport(
    passed=True,
    revision=2811,
    keys=1200,
    downloaded_bytes=3 << 20,
    recovery_seconds=12.34,
    lost_seconds=600.0,
    lost_revisions=1,
    compared_with=ComparedWith.CLUSTER,
)
FAILED = DrillReport(
    passed=False,
    code="drill_files_faulty",
    why=say("No backup destination has this snapshot anymore."),
    files=(FaultyFile(name=SEGMENT, fault=FileFault.MISSING, is_here=True),),
)


def end_drill(operation, report):
    DrillResult.record(operation, report)
    state = "succeeded" if report.passed else "failed"
    why = report.why.as_json()
    return builders.end(operation, state, code=report.code, explanation=why)


def store_drill(cluster, place, report=PASSED):
    """Store an ended drill with its result, and return its operation."""
    request = {"name": cluster.name, "destination": place.name, DRILL: place.pk}
    operation = builders.operation_row(
        cluster.name, "prove", request=request, actor_name="root"
    )
    return end_drill(operation, report)


def store_result(cluster, report=PASSED, **fields):
    """Store a result whose operation and destination no longer exist."""
    return DrillResult.objects.create(
        operation_id=uuid.uuid4(),
        cluster_uuid=str(cluster.pk),
        cluster_name=cluster.name,
        passed=report.passed,
        stored_report=report.as_json(),
        **{"destination": "old-nas"} | fields,
    )
