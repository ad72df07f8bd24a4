"""`python -m etcdpanel.beat`: the scheduler, which sends periodic tasks by name.

It is optional, because workers send these tasks too.

It has its own Celery application that loads no models or tasks, and it bypasses
Celery's command line. This halves the memory of `celery -A etcdpanel beat`.
"""

import logging.config
from typing import Any

from celery import Celery
from celery.signals import setup_logging

from etcdpanel import settings

app = Celery("etcdpanel-beat", fixups=[])
app.config_from_object(settings, namespace="CELERY")


@setup_logging.connect(weak=False)
def log_to_stderr(**_: Any) -> None:
    """Apply the shared logging configuration, which Django sets up elsewhere."""
    logging.config.dictConfig(settings.LOGGING)


def main() -> None:
    app.Beat(quiet=True).run()


if __name__ == "__main__":
    main()
