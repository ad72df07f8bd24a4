"""Stored drill results and schedules, without running a drill."""

from dataclasses import replace

from clusters.core.backups.drill import DrillReport, FaultyFile, FileFault
from clusters.core.text import say
from clusters.models import DrillResult, DrillState, Place
from tests import builders
from tests.alert_evaluation import ago

PASSED = DrillReport(
    passed=True, recovery_seconds=12.5, lost_seconds=4, lost_revisions=30
)
TIMED_OUT = DrillReport(passed=False, code="timeout", why=say("It did not answer."))
FAULTY = DrillReport(
    passed=False,
    code="drill_files_faulty",
    why=say("A file is missing."),
    advice=say("Copy it again."),
    files=(FaultyFile(name="a/1.db", fault=FileFault.MISSING, is_here=True),),
)
LOST = replace(FAULTY, code="drill_files_lost", advice=say("Take a snapshot."))


def place(name="nas", **columns):
    columns["where"] = {"address": f"/mnt/{name}"}
    return Place.objects.get_or_create(columns, name=name)[0]


def drilled(cluster, report=PASSED, at="nas", days=0):
    """Store the result of a drill that ended `days` ago, and return its operation."""
    request = {"name": cluster.name, "destination": at, "drill": place(at).pk}
    operation = builders.operation_row(cluster.name, "prove", "succeeded", request=request)
    row = finish(operation, report)
    DrillResult.objects.filter(pk=row.pk).update(finished_at=ago(days=days))
    return operation


def finish(operation, report=PASSED):
    builders.end(operation, "succeeded" if report.passed else "failed")
    return DrillResult.record(operation, report)


def copied(cluster, **snapshot):
    """Give the cluster a backup at a destination with weekly drills."""
    row = builders.snapshot_row(cluster.name, **snapshot)
    row.copies.create(place=place(drills_since=ago(days=30)))
    return row


def overdue(cluster):
    copied(cluster)
    drilled(cluster, days=9)
    DrillState.objects.update(created_at=ago(days=30))
