"""The thread in which a web process notices that no worker runs, and alerts."""

import logging
import threading
from functools import cached_property
from typing import TYPE_CHECKING

from django.db import InterfaceError, OperationalError, connection

from clusters.actions.enqueue import has_external_broker
from clusters.actions.outages import check_workers
from clusters.core.jobs import JOBS

if TYPE_CHECKING:
    from etcdpanel.notifier import Notifier

log = logging.getLogger(__name__)


class WorkerWatch:
    """Loads the code that evaluates and sends only during an outage."""

    def start(self) -> None:
        if has_external_broker():
            threading.Thread(target=self._run, name="worker-watch", daemon=True).start()

    def tick(self) -> None:
        if check_workers():
            return
        from clusters.actions.alerts.workers_down import evaluate_workers_down

        if evaluate_workers_down():
            self._notifier.tick()

    @cached_property
    def _notifier(self) -> "Notifier":
        from etcdpanel.notifier import Notifier

        return Notifier()

    def _run(self) -> None:
        pause = threading.Event()
        while not pause.wait(JOBS["worker-watch"].seconds):
            try:
                self.tick()
            except (OperationalError, InterfaceError) as error:  # workers report this
                log.debug("Could not check the workers: %s", error)
            except Exception:
                log.exception("Could not check the workers.")
            finally:
                connection.close()
