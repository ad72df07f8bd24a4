"""Logging configuration: stderr, which the launcher, Docker or systemd captures."""

from typing import Any

# These would log four lines per sweep, every five seconds.
NOISY_LOGGERS = ("celery.beat", "celery.app.trace", "celery.worker.strategy")


def build_config(level: str) -> dict[str, Any]:
    quieter = {"level": "WARNING" if level == "INFO" else level}
    line = "%(asctime)s %(levelname)s %(name)s: %(message)s"
    return {
        "version": 1,
        "disable_existing_loggers": False,
        "formatters": {"line": {"format": line}},
        "handlers": {
            "stderr": {"class": "logging.StreamHandler", "formatter": "line"},
        },
        "root": {"handlers": ["stderr"], "level": level},
        "loggers": {
            # Django's own handler would print each error twice.
            "django": {"handlers": [], "level": level, "propagate": True},
            # Failed logins are logged by etcdpanel/throttling.py, one line each.
            "axes": {"level": "ERROR"},
            **dict.fromkeys(NOISY_LOGGERS, quieter),
        },
    }
