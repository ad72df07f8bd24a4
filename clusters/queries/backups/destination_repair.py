"""The faulty files that the last drills found at a destination."""

from contextlib import suppress
from dataclasses import dataclass

from django.db.models.functions import Now

from clusters.core.backups.faulty_files import is_repairable
from clusters.core.backups.key_file import KEY_FILE
from clusters.models import Place
from clusters.models.encryption import DecryptionError
from clusters.models.key_files import load_key_files
from clusters.queries.backups.destinations import find_destination


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationRepair:
    """The files of each cluster's last drill, by their paths at the destination.

    The panel can copy `files` again, and no longer has the `lost` ones. A worker has
    yet to write those that are `pending`.
    """

    files: tuple[str, ...]
    lost: tuple[str, ...]
    pending: tuple[str, ...]
    needs_passphrase: bool


def destination_repair(name: str) -> DestinationRepair:
    place = find_destination(name)
    faulty = [file for one in place.drill_states.all() for file in one.find_faults()]
    files = {file.name for file in faulty if is_repairable(file)}
    needs_passphrase = False
    with suppress(DecryptionError):  # the destination's status reports it
        needs_passphrase = KEY_FILE in files and load_key_files(place).needs_passphrase
    return DestinationRepair(
        files=tuple(sorted(files)),
        lost=tuple(sorted({file.name for file in faulty} - files)),
        pending=tuple(place.files_to_repair or ()),
        needs_passphrase=needs_passphrase,
    )


def is_syncing(name: str) -> bool:
    return Place.objects.filter(name=name, busy_until__gt=Now()).exists()
