"""A Celery beat scheduler that keeps sending tasks after the clock went back."""

from typing import Any

from celery.beat import Scheduler


class SteadyScheduler(Scheduler):
    """Celery's own would wait until the clock reaches each task's last run again."""

    max_interval = 5

    def tick(self, *args: Any, **kwargs: Any) -> Any:
        now = self.app.now()
        for entry in self.schedule.values():
            if entry.last_run_at and entry.last_run_at > now:
                entry.last_run_at, self._heap = now, None
        return super().tick(*args, **kwargs)
