"""Periodic tasks continue after a wrong clock has been corrected."""

from datetime import timedelta

import pytest
from celery import Celery

from etcdpanel.beat_scheduler import SteadyScheduler

pytestmark = pytest.mark.quick


def test_a_task_that_last_ran_next_year_is_due_after_its_interval(monkeypatch):
    app, sent = Celery(set_as_current=False, broker="memory://", fixups=[]), []
    app.conf.update(
        beat_schedule={"a": {"task": "a", "schedule": 10}}, result_expires=None
    )
    scheduler, start = SteadyScheduler(app), app.now()
    monkeypatch.setattr(
        scheduler, "apply_entry", lambda entry, **_: sent.append(entry.name)
    )
    for offset in (timedelta(days=365), timedelta(), timedelta(seconds=11)):
        monkeypatch.setattr(app, "now", lambda at=start + offset: at)
        assert scheduler.tick() <= 5
    assert sent == ["a", "a"]
