"""Find the kept key that the copies at a new destination need."""

import base64
from collections.abc import Iterable
from dataclasses import dataclass, replace

from clusters.backups.encryption import KeyMatch, unlock_identity
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.backups.key_file import MARKER_FILE, KeyFiles, is_well_formed
from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.models import Place
from clusters.models.kept_key import KeptSecrets


@dataclass(frozen=True, slots=True)
class NeededKey:
    """A kept key, its stored file, and the file that the destination has."""

    secrets: KeptSecrets
    files: KeyFiles


def find_kept_key(
    place: Place, files: RepairableDestination, kept: Iterable[KeptSecrets]
) -> NeededKey | None:
    """Raise BackendError if only a kept key opens the copies, with another passphrase.

    The copies decide, not the address: an empty folder may be a mount point, and the
    copies may have been moved.
    """
    if place.secrets.identity or not (kept := list(kept)):
        return None
    found, refusal = files.read_key_file() or b"", None
    for secrets in kept:
        stored = base64.b64decode(secrets.locked_identity)
        key = NeededKey(secrets, KeyFiles(stored, found, secrets.is_tested))
        if not _is_needed(place, key):
            continue
        try:
            return _test_passphrase(key, place.secrets.passphrase)
        except BackendError as error:
            if error.code == "key_too_costly":
                raise
            refusal = error
    # The destination's own files may accept what the kept file does not.
    may_open = is_well_formed(found) or (
        not place.secrets.passphrase and files.has_file(MARKER_FILE)
    )
    if refusal and not may_open:
        raise refusal
    return None


def _is_needed(place: Place, key: NeededKey) -> bool:
    """A key file that other copies may need stays, and so does its key."""
    secrets = replace(place.secrets, identity=key.secrets.identity)
    try:
        used = set(RepairableDestination(place.address, secrets).match_keys())
    except BackendError:  # such as archived files
        if key.files.found:
            return False
        raise
    is_in_use = key.files.is_replaced and KeyMatch.OTHER in used
    return KeyMatch.OWN in used and not is_in_use


def _test_passphrase(key: NeededKey, passphrase: str) -> NeededKey | None:
    if not passphrase:
        text = say("The copies at this destination are encrypted.")
        advice = say("Remove this destination and add it again with its passphrase.")
        raise BackendError(text, code="passphrase_missing", advice=advice)
    if not key.files.has_copy:  # without a file, an admin has to write a new one
        return None if is_well_formed(key.files.found) else key
    if unlock_identity(key.files.stored, passphrase) != key.secrets.identity:
        return key
    return replace(key, files=replace(key.files, is_tested=True))
