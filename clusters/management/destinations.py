"""Parse and print backup destinations, and wait for a worker to sync one."""

import time
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from django.core.management.base import CommandParser
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from clusters import queries
from clusters.core.backups.destination_fields import (
    CREDENTIAL_FIELDS,
    DESTINATION_FIELDS,
)
from clusters.management.arguments import add_argument, parse_fields
from clusters.management.files import is_typed, read_text_file
from clusters.management.prompts import read_hidden, read_new_passphrase
from clusters.management.stores import usable_label
from clusters.management.tables import format_table
from clusters.management.terminal.current import current_terminal
from clusters.queries import DestinationRow
from clusters.queries.backups.destinations import clusters_without_key_copy

SYNC_TIMEOUT_SECONDS = 60.0
_POLL_SECONDS = 0.2
# Secrets come from files because `ps` shows arguments.
_FILE_FIELDS = ("secret_key", "passphrase", "ca")
_OPTION_FIELDS = {
    name: row
    for name, row in DESTINATION_FIELDS.items()
    if name not in {*_FILE_FIELDS, "address"}
}


def add_access_arguments(parser: CommandParser) -> None:
    """Add the options that locate a bucket and give access to it."""
    for name, row in _OPTION_FIELDS.items():
        if name not in CREDENTIAL_FIELDS:
            add_argument(parser, row)
    add_credential_arguments(parser)
    parser.add_argument(
        "--ca-file", default="", metavar="FILE", help=_("CA certificate (PEM)")
    )


def add_credential_arguments(parser: CommandParser) -> None:
    for name in ("machine_identity", "access_key"):
        add_argument(parser, CREDENTIAL_FIELDS[name])
    parser.add_argument(
        "--secret-key-file",
        default="",
        metavar="FILE",
        help=_(
            "file with the secret access key, or Azure's account key, SAS token or "
            "connection string; - for standard input"
        ),
    )


def read_destination_values(args: Namespace, *, is_new: bool = False) -> dict[str, Any]:
    """Return the value of each field of a destination, except its name."""
    from_files = {
        name: read_file_option(args, name, is_new=is_new) for name in _FILE_FIELDS
    }
    return parse_fields(args, _OPTION_FIELDS) | {"address": args.address} | from_files


def read_file_option(args: Namespace, name: str, *, is_new: bool = False) -> str:
    """With `is_new`, a passphrase that is typed must be repeated."""
    path = getattr(args, f"{name}_file")
    if not path:
        return ""
    if is_typed(path) and name == "passphrase":
        return read_new_passphrase() if is_new else read_hidden(_("Passphrase: "))
    if is_typed(path) and name == "secret_key":
        return read_hidden(_("Secret key: "))
    field = f"{name}-file".replace("_", "-")
    # Encryption drops the mark. An existing passphrase may be too short without it.
    content = read_text_file(path, field=field, keeps_mark=name == "passphrase")
    return content if name == "ca" else content.rstrip("\r\n")


def destination_table(destinations: Sequence[DestinationRow]) -> list[str]:
    headings = (
        _("NAME"),
        _("STATUS"),
        _("SNAPSHOTS"),
        _("SIZE"),
        _("WAITING"),
        _("ENCRYPTED"),
        _("ADDRESS"),
    )
    return format_table([headings, *map(_destination_row, destinations)])


def _destination_row(destination: DestinationRow) -> tuple[str, ...]:
    return (
        destination.name,
        usable_label(usable=destination.usable),
        str(destination.copies),
        filesizeformat(destination.size).replace("\xa0", " "),
        str(destination.waiting),
        _("yes") if destination.is_encrypted else _("no"),
        destination.address,
    )


def storage_warnings(destinations: Sequence[DestinationRow]) -> Iterator[str]:
    on_panel_disk = _(
        "The destination is on the panel's own disk: one disk failure loses both "
        "snapshots and copies."
    )
    versioned = _(
        "This bucket keeps deleted files, and charges for them. Make sure that a "
        "lifecycle rule expires noncurrent versions and delete markers."
    )
    for destination in destinations:
        if destination.on_panel_disk:
            yield f"{destination.name}: {on_panel_disk}"
        if destination.is_versioned:
            yield f"{destination.name}: {versioned}"
        if destination.has_other_key:
            yield f"{destination.name}: {destination.other_key_warning}"
        if destination.key_file_lost_at:
            yield f"{destination.name}: {destination.lost_key_file_warning}"
        if destination.faulty_files:
            faulty = _("Damaged or missing files: %(count)s. To list them: %(command)s")
            command = f"etcdpanel destination repair {destination.name}"
            values = {"count": len(destination.faulty_files), "command": command}
            yield f"{destination.name}: {faulty % values}"
        if destination.credentials_note:
            yield f"{destination.name}: {destination.credentials_note}"


def key_notes(destinations: Sequence[DestinationRow]) -> list[str]:
    """Name the approved destinations, and the clusters without a copy of their keys."""
    approved = _("%(name)s is approved for CA keys. Clusters with keys: %(count)s.")
    lines = [
        approved % {"name": destination.name, "count": destination.key_copies}
        for destination in destinations
        if destination.approved_for_keys
    ]
    approved = _("%(name)s is approved for panel archives. Archives: %(count)s.")
    lines += [
        approved % {"name": destination.name, "count": destination.archives}
        for destination in destinations
        if destination.approved_for_archives
    ]
    if names := ", ".join(clusters_without_key_copy()):
        lines.append(_("No destination has the current CA keys of: %s.") % names)
    return lines


def wait_for_sync(name: str) -> DestinationRow:
    """Return the destination after its next sync, or after a minute."""
    before = queries.destination_row(name).looked_at
    wait_until(
        lambda: queries.destination_row(name).looked_at != before, SYNC_TIMEOUT_SECONDS
    )
    return queries.destination_row(name)


def wait_until(is_done: Callable[[], bool], seconds: float) -> bool:
    """Poll `is_done` and return whether it became true in time."""
    deadline = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() >= deadline:
            return False
        current_terminal().wait(_POLL_SECONDS)
    return True
