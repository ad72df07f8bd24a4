"""The panel's copy of a destination's key file, and the one that a drill found."""

import base64

from clusters.core.backups.key_file import KeyFiles
from clusters.models.destination import Place
from clusters.models.encryption import DecryptionError, decrypt_fields, encrypt_fields


def load_key_files(place: Place) -> KeyFiles:
    """Return both; DecryptionError if the secret key has changed."""
    stored = base64.b64decode(place.secrets.locked_identity)
    try:
        found = base64.b64decode(
            decrypt_fields(place.encrypted_found_key_file).get("file", "")
        )
    except DecryptionError:  # the next drill stores it again
        found = b""
    return KeyFiles(stored, found, place.is_key_file_tested)


def store_found_key_file(place: Place, content: bytes) -> None:
    fields = {"file": base64.b64encode(content).decode()}
    place.encrypted_found_key_file = encrypt_fields(fields) if content else ""
    Place.objects.filter(pk=place.pk).update(
        encrypted_found_key_file=place.encrypted_found_key_file
    )
