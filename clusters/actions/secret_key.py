"""Rotate the secret key, and re-encrypt all stored secrets with the new one."""

import fcntl
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from django.conf import settings  # noqa: TID251 (the key is one of Django's own)

from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, PanelError
from clusters.core.text import say
from clusters.disk import exists, translate_os_errors, write_secret
from clusters.models.secrets.encryption import known_keys
from clusters.models.secrets.reencryption import ReencryptionReport, reencrypt_all


@action("panel.rotate_secret_key", Policy.MANAGE_USERS)
def rotate_secret_key(actor: Actor) -> ReencryptionReport:
    """Re-encrypt all secrets; a key that is kept in the home is first replaced.

    A key from the environment must have been replaced by the user, with the old one
    among the fallbacks.
    """
    current, *older = known_keys()
    key_file: Path | None = settings.PANEL_SECRET_KEY_FILE
    if key_file is None:
        if not older:
            raise _no_new_key_error()
        record(actor)
        return reencrypt_all(current, older)
    with translate_os_errors(key_file.parent), while_stopped():
        record(actor)  # first: files have no rollback
        return reencrypt_all(*_replace_key(key_file))


def _replace_key(key_file: Path) -> tuple[str, list[str]]:
    """Return a new key and the old ones, which are saved before it replaces them."""
    previous_file: Path = settings.PANEL_PREVIOUS_KEYS_FILE
    # Read under the lock: another rotation may have run since this process started.
    saved = previous_file.read_text().splitlines() if exists(previous_file) else []
    old_keys = list(dict.fromkeys([key_file.read_text().strip(), *saved]))
    write_secret(previous_file, "".join(f"{old}\n" for old in old_keys))
    key = secrets.token_urlsafe(48)
    write_secret(key_file, key)
    return key, [*old_keys, *known_keys()]


@contextmanager
def while_stopped() -> Iterator[None]:
    """Hold the home's lock; a running panel could not read values under the new key."""
    lock_file: Path = settings.PANEL_LOCK_FILE
    lock_file.parent.mkdir(mode=0o700, exist_ok=True)
    lock_file.touch(mode=0o600)
    with lock_file.open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise ConflictError(
                say("The panel is running, and would keep using the old key."),
                code="panel_running",
                advice=say("Stop it first. Members keep serving meanwhile."),
            ) from None
        yield


def _no_new_key_error() -> PanelError:
    return PanelError(
        say(
            "The secret key comes from the environment, so the panel cannot replace it."
        ),
        code="secret_key_not_replaced",
        advice=say(
            "Set a new ETCDPANEL_SECRET_KEY, put the old one in "
            "ETCDPANEL_SECRET_KEY_FALLBACKS, restart all processes and run this again."
        ),
    )
