"""Stage the keys of a file, or those of a cluster, for an import."""

import hashlib
import re
import secrets
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from django.conf import settings  # noqa: TID251 (where the staged files are)

from clusters.actions.audit import record
from clusters.actions.backups.upload import UNPACKING, UNPACKING_WAIT_SECONDS
from clusters.actions.keyspace.export import export_prefix
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.backups.staged_keys import KeyStaging
from clusters.connection_limit import current_client, release_connection
from clusters.core.backups.key_import import (
    MAX_FILE_BYTES,
    ImportOptions,
    file_gone_error,
)
from clusters.core.backups.manifest import FOLDER
from clusters.core.closing import Closing
from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.errors import no_such_key_error
from clusters.core.keyspace.import_formats import KeyFile, ReadOptions
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import say
from clusters.disk import translate_os_errors
from clusters.models import Cluster, Operation
from clusters.models.backups.folder_identity import require_folder
from clusters.models.clusters.key_rules import require_key_writes_allowed

# A further file replaces the user's oldest one that no operation uses.
MAX_FILES_PER_USER = 5
_FILE_ID = re.compile(r"[0-9a-f]{32}")


def get_staging() -> KeyStaging:
    return KeyStaging(_get_root())


def get_file_name(actor: Actor, cluster: Cluster, file_id: str) -> str:
    """Return the name of a staged file, which only this user and cluster can use."""
    if not _FILE_ID.fullmatch(file_id):
        raise file_gone_error()
    return f"{actor.user.pk if actor.user else 0}.{cluster.pk.hex}.{file_id}"


class IncomingKeys(Closing):
    """A file that is being received. `stage` returns its ID; close it after use."""

    def __init__(self, actor: Actor, cluster: Cluster) -> None:
        self._actor, self._cluster = actor, cluster
        self._hash = hashlib.sha256()
        with _storage_errors():
            require_folder(_get_root())
            self._file = get_staging().receive()

    def write(self, chunk: bytes) -> None:
        _check_size(self._file.tell() + len(chunk))
        with _storage_errors():
            self._file.write(chunk)
        self._hash.update(chunk)

    def stage(
        self,
        chunks: Iterable[bytes] = (),
        options: ReadOptions | None = None,
        *,
        source: str = "",
    ) -> str:
        """Parse the file, whose rest is in `chunks`. A copy names its `source`."""
        for chunk in chunks:
            self.write(chunk)
        if options not in {None, ReadOptions()}:  # it is another request then
            self._hash.update(repr(options).encode())
        staging, file_id = get_staging(), secrets.token_hex(16)
        size = self._file.tell()
        release_connection()
        with (
            UNPACKING.acquire(current_client(), wait=UNPACKING_WAIT_SECONDS),
            _storage_errors(),
        ):
            self._file.seek(0)
            name = get_file_name(self._actor, self._cluster, file_id)
            file, digest = KeyFile(self._file, options), self._hash.hexdigest()
            staging.store(name, file, source or digest, is_copy=bool(source))
        record(self._actor, "key.stage", cluster=self._cluster, new={"size": size})
        if user := self._actor.user:  # local commands delete their own files
            excess = staging.list_names(f"{user.pk}.*")[MAX_FILES_PER_USER:]
            for unused in set(excess) - Operation.get_import_files():
                staging.discard(unused)
        return file_id

    def close(self) -> None:
        with suppress(OSError):  # a failed write has been reported
            self._file.close()


@action("cluster.import_keys", Policy.CHANGE_CLUSTER, cluster="name")
def receive_keys(actor: Actor, name: str, *, size: int = 0) -> IncomingKeys:
    """Begin to receive a file for the cluster; `size` is its size, if known."""
    cluster = find_cluster(name)
    require_key_writes_allowed(cluster)
    _check_size(size)
    return IncomingKeys(actor, cluster)


def stage_copy(
    actor: Actor, source: str, target: str, prefix: str, *, is_key: bool = False
) -> str:
    """Stage an export of `source` for `target`, and return the file's ID."""
    with receive_keys(actor, target) as incoming:
        export = export_prefix(actor, source, prefix, is_key=is_key)
        with export.delivering():
            if not export.total and is_key:
                raise no_such_key_error(key_from_text(prefix))
            if not export.total:
                text = say("No key has this prefix.")
                raise field_error("prefix", "no_such_key", text)
            return incoming.stage(export.chunks, source=source)


def is_copy(actor: Actor, name: str, file_id: str) -> bool:
    """Return whether the staged keys come from a cluster, not from a file."""
    file_name = get_file_name(actor, find_cluster(name), file_id)
    with get_staging().open(file_name, ImportOptions()) as keys:
        return keys.is_copy


def discard_file(actor: Actor, name: str, file_id: str) -> None:
    """Delete a staged file, unless an operation uses it."""
    file_name = get_file_name(actor, find_cluster(name), file_id)
    if file_name not in Operation.get_import_files():
        get_staging().discard(file_name)


def _get_root() -> Path:
    return Path(settings.PANEL_HOME) / FOLDER


def _check_size(size: int) -> None:
    if size > MAX_FILE_BYTES:
        text = say(
            "An import or a copy can have at most {size} MiB. Divide the keys by "
            "prefix, or restore them from a snapshot.",
            size=MAX_FILE_BYTES // 1024**2,
        )
        raise field_error("file", "key_file_too_large", text)


@contextmanager
def _storage_errors() -> Iterator[None]:
    """Report the state of the panel's disk as a conflict, not as a lack of rights."""
    try:
        with translate_os_errors(_get_root()):
            yield
    except BackendError as error:
        raise ConflictError(error.text, code=error.code, advice=error.advice) from error
