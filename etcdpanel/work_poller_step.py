"""The Celery bootstep that polls for work and sends the periodic tasks."""

from typing import Any

from celery import bootsteps

from clusters.core.jobs import POOL, jobs_of


class WorkPollerStep(bootsteps.StartStopStep):
    """Starts the work poller after the pool, without waiting for a broker."""

    requires = ("celery.worker.components:Pool",)

    def create(self, worker: Any) -> Any:
        from etcdpanel.work_poller import WorkPoller  # Django is set up by now

        return WorkPoller(worker.concurrency)

    def register_with_event_loop(self, _worker: Any, hub: Any) -> None:
        """Send the periodic tasks. Celery calls this for each broker connection."""
        for job in jobs_of(POOL):
            hub.call_repeatedly(job.seconds, self.obj.send_periodic_task, job)
