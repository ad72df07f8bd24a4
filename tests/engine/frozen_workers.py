"""Workers in threads, which freeze in the middle of a job until a test resumes them."""

import threading
from concurrent.futures import Future
from contextlib import closing

from django.db import connection


class Worker(threading.Thread):
    """Runs a job once, and freezes at the first point that `freeze_at` has set."""

    def __init__(self, job):
        super().__init__(daemon=True)
        self.has_frozen = False
        self._job, self._outcome = job, Future()
        self._frozen_or_done, self._resumed = threading.Event(), threading.Event()

    def run(self):
        try:
            with closing(connection):
                self._outcome.set_result(self._job())
        except Exception as error:  # noqa: BLE001 (`finish` raises it)
            self._outcome.set_exception(error)
        finally:
            self._frozen_or_done.set()

    def start(self):
        """Return once the job has frozen or ended."""
        super().start()
        self._frozen_or_done.wait()
        if not self.has_frozen:
            self.finish()

    def freeze(self):
        self.has_frozen = True
        self._frozen_or_done.set()
        self._resumed.wait()

    def finish(self):
        """Resume the job, wait for its end, and raise its error."""
        self._resumed.set()
        self.join()
        self._outcome.result()


def freeze_at(monkeypatch, target, name):
    """Freeze each worker before its first call of this function."""
    original = getattr(target, name)

    def freeze_and_call(*arguments, **keywords):
        if isinstance(worker := threading.current_thread(), Worker):
            worker.freeze()
        return original(*arguments, **keywords)

    monkeypatch.setattr(target, name, freeze_and_call)
