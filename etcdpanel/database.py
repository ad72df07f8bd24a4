"""From a database's address to what Django wants to know of it."""

import environ  # type: ignore[import-untyped]  # ships no types

from etcdpanel import env

IDLE_TRANSACTION_OPTION = "-c idle_in_transaction_session_timeout=30s"


def from_url(url: str) -> dict[str, object]:
    config: dict[str, object] = environ.Env.db_url_config(url)
    if config["ENGINE"] == "django.db.backends.sqlite3":
        # Readers never wait for the writer; a writer takes its lock at once
        # instead of failing when it upgrades a read lock that another wants.
        options = {
            "transaction_mode": "IMMEDIATE",
            "timeout": 20,
            "init_command": "PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL;",
        }
        return {**config, "OPTIONS": options}
    if config["ENGINE"] != "django.db.backends.postgresql":
        env.raise_invalid(
            "ETCDPANEL_DATABASE_URL must begin with sqlite:/// or postgres://"
        )
    # A worker that is frozen in the middle of a write keeps rows from others: its
    # session is ended, which gives them back; when it thaws, its lease is lost.
    url_options = config.get("OPTIONS")
    options = {
        "options": IDLE_TRANSACTION_OPTION,
        **(url_options if isinstance(url_options, dict) else {}),
    }
    # Each ASGI request has a thread of its own, so a kept connection would never
    # be found again. One that outlived a restart of the database is replaced.
    return {
        **config,
        "OPTIONS": options,
        "CONN_MAX_AGE": 0,
        "CONN_HEALTH_CHECKS": True,
    }
