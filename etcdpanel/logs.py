"""Logging configuration: stderr, which the launcher, Docker or systemd captures."""

import logging
import re
from typing import Any

from clusters.core.audit.redaction import hide_azure_secrets

# These would log four lines per sweep, every five seconds.
NOISY_LOGGERS = ("celery.beat", "celery.app.trace", "celery.worker.strategy")
# Control characters, line separators and the overrides of text direction
_UNSAFE = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
# Whoever reads the token of an unused password link can set that user's password.
_PASSWORD_LINK = re.compile(r"(/accounts/set-password/[^/\s]+/)[\w-]+")


class EscapingFormatter(logging.Formatter):
    """Keeps users' and members' text from forging an entry or controlling a terminal.

    Only the first line of an entry starts in the first column.
    """

    def format(self, record: logging.LogRecord) -> str:
        return _UNSAFE.sub(_escape, _mask(super().format(record)))


def mask_access_record(record: logging.LogRecord) -> bool:
    """Mask the path in a record of uvicorn's access log, which has its own format."""
    if isinstance(record.args, tuple):
        record.args = tuple(_mask(a) if isinstance(a, str) else a for a in record.args)
    return True


def _mask(text: str) -> str:
    return _PASSWORD_LINK.sub(r"\1***", hide_azure_secrets(text))


def _escape(found: re.Match[str]) -> str:
    return "\n  " if found[0] == "\n" else found[0].encode("unicode_escape").decode()


def build_config(level: str) -> dict[str, Any]:
    quieter = {"level": "WARNING" if level == "INFO" else level}
    line = "%(asctime)s %(levelname)s %(name)s: %(message)s"
    return {
        "version": 1,
        "disable_existing_loggers": False,
        "formatters": {"line": {"()": EscapingFormatter, "fmt": line}},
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
