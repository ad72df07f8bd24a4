"""`python -m etcdpanel.worker`: a Celery worker with the options that fit here.

The same as `celery -A etcdpanel worker` with these options, without the command
line of Celery in the memory of each of its processes.
"""

import gc
import os
import sys
from contextlib import suppress
from importlib import import_module
from typing import Any

from billiard.util import get_pdeathsig  # type: ignore[attr-defined]  # no stub
from celery import bootsteps
from celery.signals import worker_init

from etcdpanel import env
from etcdpanel.celery import app


class WorkPollerStep(bootsteps.StartStopStep):
    """Begins once the pool is there, and before a broker is: it needs none."""

    requires = ("celery.worker.components:Pool",)

    def create(self, worker: Any) -> Any:
        from etcdpanel.lookout import WorkPoller  # Django is set up by now

        return WorkPoller(worker.concurrency)


@worker_init.connect(weak=False)
def share_memory(**_: Any) -> None:
    """What is loaded before the fork stays shared as long as nobody writes to it,
    and the collector writes to all it looks at.

    The etcd client, 20 MB, would otherwise be loaded by each child for itself. It
    opens no channel here: those do not survive a fork. So would the parser of C with
    which each child says that it ends with its parent.
    """
    import_module("clusters.etcd.compat")
    with suppress(OSError):  # elsewhere than on Linux
        get_pdeathsig()
    gc.freeze()
    gc.enable()


def main() -> int:
    gc.disable()  # until all is loaded, which leaves no garbage
    # SIGTERM then waits a bounded time for what is at work (CELERY_WORKER_SOFT_
    # SHUTDOWN_TIMEOUT); read when Celery's worker is imported, below.
    os.environ.setdefault("REMAP_SIGTERM", "SIGQUIT")
    # Django's checks load every URL and with them what only web needs; `migrate` runs
    # them before each start of the panel.
    os.environ.setdefault("CELERY_SKIP_CHECKS", "1")
    from etcdpanel.ending import Worker

    app.steps["worker"].add(WorkPollerStep)
    processes = env.integer(
        "ETCDPANEL_WORKER_PROCESSES", default=2, least=1, maximum=64
    )
    worker = Worker(
        pool_cls="prefork",
        concurrency=processes,
        # Talk between workers about themselves, which nobody here listens to; it
        # would also cost a second at each start.
        without_gossip=True,
        without_mingle=True,
        without_heartbeat=True,
        quiet=True,
    )
    worker.start()
    return int(worker.exitcode or 0)


if __name__ == "__main__":
    sys.exit(main())
