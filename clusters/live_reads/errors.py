"""The errors of a live read that no worker answered."""

import ssl

from clusters.core.errors import Unavailable
from clusters.core.text import say

BROKER_UNREACHABLE = "broker_unreachable"
NO_WORKER = "no_worker"
WORKERS_BUSY = "workers_busy"
CODES = (BROKER_UNREACHABLE, NO_WORKER, WORKERS_BUSY)


def certificate_error(cause: BaseException | None) -> Unavailable | None:
    """Return the error for a failed verification of the broker, if `cause` is one."""
    while cause is not None and not isinstance(cause, ssl.SSLCertVerificationError):
        cause = cause.__cause__ or cause.__context__
    if cause is None:
        return None
    return Unavailable(
        say(
            "The panel cannot verify the certificate of Redis: {reason}.",
            reason=cause.verify_message.rstrip("."),
        ),
        code=BROKER_UNREACHABLE,
        advice=say(
            "In ETCDPANEL_REDIS_URL, use a host name that the certificate has, and add "
            "?ssl_ca_certs=FILE with the certificate of its CA. Then restart the panel."
        ),
    )


def broker_error(cause: BaseException | None = None) -> Unavailable:
    return certificate_error(cause) or Unavailable(
        say("The panel is not running, or its broker does not respond."),
        code=BROKER_UNREACHABLE,
        advice=say("Start the panel. If it uses ETCDPANEL_REDIS_URL, check Redis."),
    )


def no_worker_error() -> Unavailable:
    return Unavailable(
        say("No worker of the panel responds."),
        code=NO_WORKER,
        advice=say("Start a worker, or read the log of the running ones."),
    )


def busy_error() -> Unavailable:
    return Unavailable(
        say("The workers are busy with other reads."),
        code=WORKERS_BUSY,
        advice=say("Try again in a moment."),
    )
