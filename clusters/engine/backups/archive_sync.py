"""Keep a current archive of the panel at each destination that is approved for it."""

import hashlib
import json
import tempfile
from collections.abc import Callable
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from time import monotonic
from typing import IO

from allauth.mfa.models import Authenticator
from allauth.socialaccount.models import SocialAccount
from django.contrib.auth.models import Group, User
from django.db.models import Model
from django.utils import timezone

from clusters import models
from clusters.backups.destination import SnapshotDestination
from clusters.backups.panel_archive import read_chunks, write_archive
from clusters.core.backups.panel_archives import (
    TIME_FORMAT,
    StoredArchive,
    expired_archives,
    next_name,
)
from clusters.core.errors import BackendError
from clusters.disk import translate_os_errors
from clusters.engine.backups.copier import verify_copy
from clusters.engine.backups.interruption import Interrupted, Interrupter
from clusters.models import Destination, Installation, Operation
from clusters.models.db.database_dump import dump_database
from clusters.models.guards.panel_state import may_make_changes
from clusters.models.operation import ACTIVE_STATES, READ_ONLY_KINDS
from clusters.models.secrets.encryption import known_keys

INTERVAL = timedelta(days=1)
# An archive that took longer is followed by a pause of this many times its duration.
_SLOW_SECONDS, _PAUSE_FACTOR = 15, 4


def _all_except(model: type[Model], *volatile: str) -> tuple[type[Model], list[str]]:
    fields = model._meta.concrete_fields  # noqa: SLF001 (Django's public API)
    return model, [field.attname for field in fields if field.name not in volatile]


# A change to one of these columns makes a new archive due.
_WATCHED = (
    _all_except(models.Host, "check_requested_at", "trial_due_at", "trial"),
    _all_except(models.Cluster, "next_check_at"),
    _all_except(models.ExternalCluster, "listed_members"),
    _all_except(models.Member),
    _all_except(models.Store),
    _all_except(models.SnapshotSchedule, "is_stale"),
    _all_except(models.CertificateAuthority),
    _all_except(models.MemberCertificate),
    _all_except(models.ClientCertificate),
    _all_except(User, "last_login"),
    _all_except(User.groups.through),
    _all_except(User.user_permissions.through),
    _all_except(Group.permissions.through),
    _all_except(models.Restriction),
    _all_except(Authenticator, "last_used_at"),
    _all_except(SocialAccount, "last_login"),
    _all_except(models.ApiToken, "last_used", "pauses_at"),
    _all_except(models.KeptKey),
    (Installation, ["encrypted_ssh_key", "epoch"]),
    (
        Destination,
        ["name", "sealed_secrets", "approved_for_keys", "approved_for_archives"],
    ),
)


def has_pending_archive(destination: Destination) -> bool:
    """Return whether an archive must be written, or the withdrawn ones deleted."""
    if destination.archives_withdrawn:
        return may_make_changes()
    if not (destination.approved_for_archives and may_make_changes()):
        return False
    last, written_at = destination.last_archive, destination.archived_at
    if not last or not written_at or abs(timezone.now() - written_at) >= INTERVAL:
        return True
    seconds, age = last.get("seconds", 0), (timezone.now() - written_at).total_seconds()
    if seconds > _SLOW_SECONDS and 0 <= age < seconds * (1 + _PAUSE_FACTOR):
        return False
    # An archive with an unfinished operation would restore a state that has passed.
    has_ended = not set(last["operations"]) <= set(_active_operations())
    return has_ended or last["digest"] != _digest()


class ArchiveSync:
    """This panel's archives at one destination. Those of other panels stay."""

    def __init__(
        self,
        destination: Destination,
        files: SnapshotDestination,
        interrupter: Interrupter,
        scratch: Path,
        may_write: Callable[[], bool],
    ) -> None:
        self._rows = Destination.objects.filter(pk=destination.pk)
        self._files = files
        self._pace = interrupter
        self._scratch = scratch
        self._may_write = may_write  # reads the destination's epoch

    def index(self) -> None:
        """Record what is there. One is due if the last upload is gone or cut short."""
        row = self._rows.get()
        if not (row.approved_for_archives or row.archive_count):
            return
        archives = self._list()
        written_at, last = None, None
        if archives:
            written_at = datetime.strptime(archives[-1].time, TIME_FORMAT).replace(
                tzinfo=UTC
            )
            known, name = row.last_archive or {}, archives[-1].name
            size = self._files.get_listed_size(name)
            if (name, size) == (known.get("name"), known.get("size", size)):
                last = row.last_archive
        self._rows.update(
            archive_count=len(archives), archived_at=written_at, last_archive=last
        )

    def update(self) -> None:
        """Write an archive if one is due, or delete all after a withdrawal."""
        row = self._rows.get()
        if not has_pending_archive(row):
            return
        if row.archives_withdrawn:
            self._remove(self._list())
            self._rows.update(archives_withdrawn=False)
        else:
            self._write()
        self.index()

    def _write(self) -> None:
        # Read before the dump, so that a change in between causes another archive.
        state = {"operations": _active_operations(), "digest": _digest()}
        time, began = timezone.now().strftime(TIME_FORMAT), monotonic()
        with (
            translate_os_errors(self._scratch),
            tempfile.TemporaryFile(dir=self._scratch) as file,
            closing(dump_database({"secret_keys": known_keys()})) as records,
        ):
            # A slow upload would otherwise keep the database's snapshot open.
            write_archive(file, records, *self._files.archive_keys())
            if not (self._rows.get().approved_for_archives and self._may_write()):
                return
            name = next_name(Installation.get_id(), self._list(), time)
            size, sha256 = self._upload(name, file)
        if self._may_write():
            self._remove(expired_archives(self._list()))
        written = {"name": name, "seconds": monotonic() - began}
        self._rows.update(
            last_archive=state | written | {"size": size, "sha256": sha256}
        )

    def _upload(self, name: str, file: IO[bytes]) -> tuple[int, str]:
        """Upload and read back: a restore takes the newest archive.

        Returns the size and the SHA-256, with which a drill tests it later.
        """
        size, digest = file.tell(), hashlib.sha256()
        file.seek(0)
        for chunk in read_chunks(file):
            digest.update(chunk)
        file.seek(0)
        self._files.save_archive(name, self._pace.wrap(read_chunks(file)), size)
        try:
            read = partial(self._files.read_archive, name)
            verify_copy(read, digest.hexdigest(), self._pace)
        except BackendError, Interrupted:
            self._files.remove_archive(name)
            raise
        return size, digest.hexdigest()

    def _remove(self, archives: list[StoredArchive]) -> None:
        for archive in archives:
            self._pace.check()
            self._files.remove_archive(archive.name)

    def _list(self) -> list[StoredArchive]:
        panel = Installation.get_id()
        return [found for found in self._files.archives() if found.panel == panel]


def _active_operations() -> list[str]:
    active = Operation.objects.filter(state__in=ACTIVE_STATES)
    changing = active.exclude(kind__in=READ_ONLY_KINDS)
    return [str(pk) for pk in changing.values_list("pk", flat=True)]


def _digest() -> str:
    digest = hashlib.sha256()
    for model, columns in _WATCHED:
        rows = model._base_manager.order_by("pk")  # noqa: SLF001 (Django's public API)
        values = list(rows.values_list(*columns))
        digest.update(json.dumps(values, default=str).encode())
    return digest.hexdigest()
