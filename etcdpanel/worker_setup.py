"""The setup of a worker, which may start without `prepare` and the launcher."""

import logging
import time
from typing import Any

from django.db import OperationalError, connection

from clusters.models import Host
from etcdpanel import env
from etcdpanel import home as panel_home
from etcdpanel.home import NO_BROKER_URL
from etcdpanel.invocation import format_invocation
from etcdpanel.up import worker_broker
from etcdpanel.up.lock import get_holder
from etcdpanel.up.schema_check import is_migrated

log = logging.getLogger(__name__)

_POLL_SECONDS = 1.0


def prepare_database() -> None:
    """Wait for the migrations, and add the default hosts of a new panel."""
    try:
        if not is_migrated(connection):
            log.warning(
                "The database is not migrated. The worker waits until you run: %s",
                format_invocation("migrate"),
            )
            while not is_migrated(connection):
                time.sleep(_POLL_SECONDS)
        Host.make_first()
    except OperationalError as error:  # a worker may start while its database is down
        log.warning("Could not read the database: %s", error)
    finally:
        connection.close()


def provide_broker(conf: Any) -> None:
    """Run the embedded broker, unless another is configured or the launcher runs it."""
    home = panel_home.from_environment()
    is_default = conf.broker_url in {NO_BROKER_URL, home.embedded_broker_url()}
    if env.has_secret("ETCDPANEL_REDIS_URL") or not is_default or get_holder(home):
        return
    worker_broker.start(home)
    conf.update(CELERY_BROKER_URL=home.embedded_broker_url())
    log.info("ETCDPANEL_REDIS_URL is not set, so this worker runs the embedded broker.")
