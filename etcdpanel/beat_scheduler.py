"""A Celery beat scheduler that shares the workers' claims and survives clock steps."""

from typing import Any

from celery.beat import Scheduler

from clusters.core.jobs import JOBS
from etcdpanel.periodic_tasks import claim_run


class SteadyScheduler(Scheduler):
    """Celery's own would wait until the clock reaches each task's last run again."""

    max_interval = 5

    def tick(self, *args: Any, **kwargs: Any) -> Any:
        now = self.app.now()
        for entry in self.schedule.values():
            if entry.last_run_at and entry.last_run_at > now:
                entry.last_run_at, self._heap = now, None
        return super().tick(*args, **kwargs)

    def apply_entry(self, entry: Any, producer: Any = None) -> None:
        if entry.name not in JOBS or claim_run(JOBS[entry.name]):
            super().apply_entry(entry, producer)
