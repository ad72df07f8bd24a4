"""Back up the panel itself to an encrypted archive, and restore it from one."""

import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import IO

from django.conf import settings  # noqa: TID251 (the home and the secret keys)
from django.utils import timezone
from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.secret_key import while_stopped
from clusters.actions.submission import Actor
from clusters.actions.takeover import mark_restored
from clusters.backups.encryption import lock_identity, new_identity
from clusters.backups.panel_archive import ArchiveReader, replace_archive, write_archive
from clusters.core.backups.bucket_addresses import parse_request
from clusters.core.backups.destinations import (
    MIN_PASSPHRASE_LENGTH,
    DestinationRequest,
    destination_problems,
)
from clusters.core.backups.manifest import FOLDER
from clusters.core.backups.panel_archives import choose_archive, previous_archive
from clusters.core.backups.sas_tokens import READ_ACCESS, sas_problems
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.spec import HostKind
from clusters.core.text import say
from clusters.disk import (
    describe_os_error,
    make_folder,
    translate_os_errors,
    write_secret,
)
from clusters.models import ApiToken, Cluster, Host, Installation
from clusters.models.accounts.withdrawal import suspend_restored_access
from clusters.models.backups.folder_identity import adopt_folder
from clusters.models.db.database_dump import (
    dump_database,
    load_database,
    require_empty_database,
)
from clusters.models.secrets.encryption import known_keys
from clusters.models.secrets.reencryption import reencrypt_all


@dataclass(frozen=True, kw_only=True, slots=True)
class ArchiveSource:
    """An archive to restore. At a destination, `previous` names the one before it."""

    address: str
    chunks: Iterable[bytes]
    previous: str = ""
    read_again: Callable[[], Iterable[bytes]] | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoredPanel:
    """The result of a restore."""

    panel: str
    created_at: str
    clusters: int
    # The environment has another secret key, which now encrypts the stored secrets.
    reencrypted: bool
    # Process hosts whose members' data is not in this home
    absent_hosts: tuple[str, ...]
    suspended_tokens: int


@sensitive_variables()
@action("panel.backup", Policy.MANAGE_USERS, target="path")
def backup_panel(actor: Actor, path: Path, passphrase: str) -> int:
    """Write an archive of the database and the secret keys, and return its size."""
    _require_local(actor)
    if len(passphrase) < MIN_PASSPHRASE_LENGTH:
        text = say("Use at least {least} characters.", least=MIN_PASSPHRASE_LENGTH)
        problem = Problem(field="passphrase-file", code="passphrase_short", text=text)
        raise SpecError([problem])
    Installation.objects.exists()  # fails at once if the home has no panel
    identity = new_identity()
    try:
        with (
            replace_archive(path) as file,
            closing(dump_database({"secret_keys": known_keys()})) as records,
        ):
            write_archive(file, records, identity, lock_identity(identity, passphrase))
            size = file.tell()
            record(actor, target=str(path), new={"size": size})
    except OSError as error:
        reason = describe_os_error(error)
        text = say("Cannot write {path}: {why}", path=str(path), why=reason)
        problem = Problem(field="file", code="file_unwritable", text=text)
        raise SpecError([problem]) from error
    return size


def find_archive(request: DestinationRequest, name: str) -> ArchiveSource:
    """Return an archive at a destination: the named one, or else the newest.

    Unlike other actions it calls the destination itself: no worker runs yet.
    """
    from clusters.backups.destination import SnapshotDestination  # slow to import

    request = parse_request(request)
    where = request.where
    if not where.is_bucket:
        where = replace(where, address=str(Path(where.address).resolve()))
    checked = replace(request, name="source", where=where)
    if problems := (
        *destination_problems(checked),
        *sas_problems(request.secrets, timezone.now().timestamp(), READ_ACCESS),
    ):
        raise SpecError(problems)
    files = SnapshotDestination(where, request.secrets)
    archives = files.archives()
    name = choose_archive(archives, name)
    return ArchiveSource(
        address=f"{where.address.rstrip('/')}/{name}",
        chunks=files.read_archive(name),
        previous=previous_archive(archives, name),
        read_again=partial(files.read_archive, name),
    )


@sensitive_variables()
def restore_panel(
    actor: Actor,
    source: str,
    chunks: Iterable[bytes],
    passphrase: str,
    read_again: Callable[[], Iterable[bytes]] | None = None,
) -> RestoredPanel:
    """Restore an archive into an empty database, completely or not at all.

    A refusal is not audited: its entry would change a database that is in use, or make
    an empty one unfit for the next attempt. The file `home_id` is not restored, so that
    no other home claims the process members of the original one.
    """
    _require_local(actor)
    home = Path(settings.PANEL_HOME)
    with translate_os_errors(home):
        make_folder(home)
        require_empty_database()
        with (
            while_stopped(),
            tempfile.TemporaryFile(dir=home) as file,
        ):
            file.writelines(chunks)
            return _restore(actor, source, _open(file, passphrase, read_again))


@sensitive_variables()
def _open(
    file: IO[bytes], passphrase: str, read_again: Callable[[], Iterable[bytes]] | None
) -> ArchiveReader:
    if read_again:
        with suppress(PanelError):  # damage in transit can look like a wrong passphrase
            return ArchiveReader(file, passphrase)
        file.truncate(file.seek(0))
        file.writelines(read_again())
    return ArchiveReader(file, passphrase)


def _restore(actor: Actor, source: str, archive: ArchiveReader) -> RestoredPanel:
    home = Path(settings.PANEL_HOME)
    with closing(archive.records()) as records:
        header = next(records)
        keys: list[str] = header["secret_keys"]
        with _decrypting_with(keys), load_database(header, records):
            mark_restored()
            suspend_restored_access()
            taken = {"created_at": header["created_at"]}
            record(actor, "panel.restore", target=source, new=taken)
            # Files have no rollback, so they come last.
            panel = Installation.objects.get(pk=Installation.get_id())
            adopt_folder(home / FOLDER, panel.snapshot_folder_id)
            reencrypted = _install_keys(keys)
    hosts = Host.objects.filter(kind=HostKind.PROCESS, members__isnull=False)
    names = hosts.distinct().values_list("name", flat=True)
    return RestoredPanel(
        panel=str(panel.pk),
        created_at=header["created_at"],
        clusters=Cluster.objects.count(),
        reencrypted=reencrypted,
        absent_hosts=tuple(n for n in names if not (home / "hosts" / n).is_dir()),
        suspended_tokens=ApiToken.objects.exclude(expiry__lt=timezone.now()).count(),
    )


def _require_local(actor: Actor) -> None:
    if actor.user is not None:
        text = say("This command runs only on the panel's machine.")
        raise PanelError(text, code="local_only")


@contextmanager
def _decrypting_with(keys: Sequence[str]) -> Iterator[None]:
    """Let migrations read the archive's secrets."""
    previous = settings.PANEL_PREVIOUS_KEYS
    settings.PANEL_PREVIOUS_KEYS = [*previous, *keys]
    try:
        yield
    except BaseException:
        settings.PANEL_PREVIOUS_KEYS = previous
        raise


def _install_keys(keys: Sequence[str]) -> bool:
    """Make the archive's keys this home's; return whether the environment's stays.

    The home's own keys are kept as previous ones, since another database may need them.
    """
    key_file: Path | None = settings.PANEL_SECRET_KEY_FILE
    key = keys[0] if key_file else str(settings.SECRET_KEY)
    # Fallbacks are left out: removing one from the environment must retire it.
    own = [str(settings.SECRET_KEY), *settings.PANEL_PREVIOUS_KEYS]
    older = [old for old in dict.fromkeys([*keys, *own]) if old != key]
    reencrypt_all(key, older)  # workers with other homes know only the current key
    if older:
        lines = "".join(f"{old}\n" for old in older)
        write_secret(settings.PANEL_PREVIOUS_KEYS_FILE, lines)
    if key_file:
        write_secret(key_file, key)
        settings.SECRET_KEY = key
    return key != keys[0]
