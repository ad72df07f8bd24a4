"""Requests about a migrated source that take long, or time out."""

from datetime import timedelta
from unittest.mock import Mock

import pytest
from django.db.models import F
from django.utils import timezone

from clusters.actions.external import migrated_source
from clusters.actions.migration import late_writes
from clusters.core.errors import SpecError
from clusters.core.migration.results import CopyOutcome
from clusters.engine.worker_requests import get_pending_requests
from clusters.live_reads.errors import no_worker_error
from clusters.models import AuditEntry, WorkerRequest
from tests.engine.conftest import ACTOR
from tests.support import builders
from tests.web.migration.rows import store_migration, store_source


@pytest.fixture(autouse=True)
def switched(db, monkeypatch):
    target = builders.record_observations(builders.cluster_row("shop"))
    row = store_migration(store_source(), target)
    row.switched_at, row.checked_revision = timezone.now(), 10**6
    row.save()
    for module in (migrated_source, late_writes):
        monkeypatch.setattr(module, "check_source", lambda _: row)


def test_a_failed_user_check_does_not_call_the_source_unreadable(monkeypatch):
    result, fail = {"auth_revision": 5}, Mock(side_effect=no_worker_error())
    monkeypatch.setattr(migrated_source, "read_cut_over_result", lambda *_: result)
    monkeypatch.setattr(migrated_source, "request_once", fail)
    with pytest.raises(SpecError) as refused:
        migrated_source.warn_of_uncopied_writes(ACTOR, "old", ())

    assert [one.code for one in refused.value.problems] == ["late_users_uncopied"]


def test_a_long_copy_has_one_audit_entry(monkeypatch):
    def copy_one(*_, writes, **__):
        WorkerRequest.objects.update(created_at=F("created_at") - timedelta(seconds=50))
        get_pending_requests()
        return (Mock(write=writes[0], outcome=next(iter(CopyOutcome))),)

    writes = {n: Mock(is_settled=False, group=n, revision=n) for n in range(4)}
    monkeypatch.setattr(late_writes, "load_writes", lambda _: writes)
    monkeypatch.setattr(late_writes, "settle_writes", Mock())
    monkeypatch.setattr(late_writes, "request_once", copy_one)

    assert len(late_writes.copy_late_writes(ACTOR, "old", revision=9).keys) == 4
    assert [entry.outcome for entry in AuditEntry.objects.all()] == ["succeeded"]
