"""Find out whether removing a destination would delete the only key of its copies."""

import threading
from concurrent.futures import Future

from django.utils import timezone
from django.views.decorators.debug import sensitive_variables

from clusters.actions.backups.listing import await_listings
from clusters.core.backups.destinations import DestinationSecrets
from clusters.core.backups.key_file import KeyFiles, KeyState
from clusters.core.errors import BackendError
from clusters.models import Place
from clusters.models.encryption import DecryptionError
from clusters.models.key_files import load_key_files
from clusters.models.panel_state import may_make_changes

_READ_SECONDS = 10.0


@sensitive_variables()
def secure_key(destination: Place) -> KeyState:
    """Read the key file now, and have a worker write it again if that is needed.

    The last sync proves nothing: an expiry rule may have deleted the file since.
    """
    try:
        secrets = destination.secrets
    except DecryptionError:
        return KeyState.UNCONFIRMED if destination.is_encrypted else KeyState.SAFE
    if not secrets.identity:
        return KeyState.SAFE
    state = _read_in_time(destination, secrets)
    if state is KeyState.SAFE or not _await_sync(destination):
        return state
    if state is KeyState.UNCONFIRMED:  # only the worker reaches it
        return KeyState.SAFE
    return _read_in_time(destination, secrets)


def _await_sync(destination: Place) -> bool:
    """Return whether a worker has just found or written the key file."""
    rows, asked_at = Place.objects.filter(pk=destination.pk), timezone.now()
    rows.update(listed_at=None)
    await_listings(rows)
    # A sync that may make changes lists a destination only if it has the key file.
    return rows.filter(listed_at__gte=asked_at).exists() and may_make_changes()


@sensitive_variables()
def _read_in_time(destination: Place, secrets: DestinationSecrets) -> KeyState:
    """Read without a worker, since none may be running. A mount can hang."""
    result: Future[KeyState] = Future()
    keys = load_key_files(destination)

    def read() -> None:
        try:
            result.set_result(_read(destination, secrets, keys))
        except Exception as error:  # noqa: BLE001 (`result` raises it)
            result.set_exception(error)

    threading.Thread(target=read, name="key-file", daemon=True).start()
    try:
        return result.result(_READ_SECONDS)
    except (BackendError, TimeoutError):
        return KeyState.UNCONFIRMED


@sensitive_variables()
def _read(destination: Place, secrets: DestinationSecrets, keys: KeyFiles) -> KeyState:
    # Slow to import.
    from clusters.backups.encryption import KeyMatch
    from clusters.backups.repairable_destination import RepairableDestination

    files = RepairableDestination(destination.address, secrets)
    found = files.read_key_file() or b""
    if not KeyFiles(keys.stored, found, keys.is_tested).is_faulty:
        return KeyState.SAFE
    if KeyMatch.OWN in files.match_keys():
        return KeyState.ONLY_HERE
    # A folder may be a mount point, and older versions of files can be put back.
    is_final = destination.address.is_bucket and not destination.is_versioned
    return KeyState.UNUSED if is_final else KeyState.UNCONFIRMED
