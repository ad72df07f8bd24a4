"""Upload a snapshot that was taken elsewhere."""

import re
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path, PurePath

from django.conf import settings  # noqa: TID251 (where the files lie that come)

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record_refusal
from clusters.actions.audit.entries import ClusterReference, build_entry
from clusters.actions.audit.pending import pending_change
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.backups.folder import SnapshotFolder
from clusters.backups.uploads import IncomingSnapshot, build_manifest
from clusters.connection_limit import current_client, release_connection
from clusters.core.backups.manifest import FOLDER
from clusters.core.errors import BackendError, ConflictError, Problem, SpecError
from clusters.core.etcd.releases import NEWEST, Version
from clusters.core.names import is_dns_label
from clusters.core.provisioning.validation import dns_label_message
from clusters.core.text import say
from clusters.etcd_files.bbolt import DamagedDatabaseError
from clusters.etcd_files.contents import SnapshotContents, read_contents
from clusters.etcd_files.file_types import upload_error
from clusters.limits import Limit
from clusters.models import Snapshot
from clusters.models.audit import Outcome
from clusters.models.backups.folder_identity import require_folder
from clusters.models.backups.snapshot_capacity import get_available_bytes
from clusters.queries.provisioning.names import free_name, is_taken, name_problems

# Each takes a core. The file has arrived by then, so it waits for its turn.
UNPACKING = Limit(
    what=say("uploads being unpacked"), per_user=1, total=2, retry_seconds=60
)
UNPACKING_WAIT_SECONDS = 600.0
_GB = 1024**3
_DEFAULT_NAME = "uploaded"
# The panel names downloaded files CLUSTER-TIME-rREVISION.
_DOWNLOAD_SUFFIX = re.compile(
    r"-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-r\d+(-\d+)?$", re.ASCII
)
_SUFFIXES = re.compile(r"(\.(db|snap|tar|zip|gz|xz|bz2|zst))+$", re.IGNORECASE)
_MAX_NAME_LENGTH = 36


class Upload:
    """An upload in progress. `keep` stores it as a snapshot."""

    def __init__(
        self,
        actor: Actor,
        folder: SnapshotFolder,
        incoming: IncomingSnapshot,
        name: str,
    ) -> None:
        self._actor = actor
        self._folder = folder
        self._incoming = incoming
        self._name = name

    def write(self, piece: bytes) -> None:
        """Append a chunk; SpecError once the data is invalid or does not fit."""
        self._incoming.write(piece)

    def keep(
        self, *, name: str = "", file: str = "", accept: Sequence[str] = ()
    ) -> Snapshot:
        """Validate and store the finished upload.

        `file` is the original file name, used if no name is given. After a warning,
        call again with its code in `accept`.
        """
        _validate_name(name)
        release_connection()
        with UNPACKING.acquire(current_client(), wait=UNPACKING_WAIT_SECONDS):
            self._incoming.finish(accept)
        try:
            found = read_contents(self._incoming.path)
        except DamagedDatabaseError as error:
            text = say("The data in this file is damaged. Upload another snapshot.")
            raise upload_error("snapshot_damaged", text) from error
        _require_known_version(found)
        require_accepted(self._incoming.warnings, accept)
        cluster_name = name or self._name or _name_from_filename(file)
        manifest = build_manifest(cluster_name, found, self._incoming)
        row = Snapshot.of(manifest.key, manifest)
        cluster = ClusterReference(row.cluster_name, None)  # it never existed here
        entry = build_entry(
            self._actor, "snapshot.upload", target=str(row.pk), cluster=cluster
        )
        entry.new = {"size": manifest.size, "sha256": manifest.sha256}
        with pending_change(entry) as change:
            self._folder.store_upload(manifest, self._incoming.path)
            change.confirm()
        # A worker may already have indexed the file.
        Snapshot.objects.bulk_create([row], ignore_conflicts=True)
        return Snapshot.objects.get(pk=row.pk)


@action("snapshot.upload", Policy.CHANGE_PANEL, target="name")
def upload_snapshot(
    actor: Actor, *, name: str = "", size: int = 0
) -> AbstractContextManager[Upload]:
    """Begin an upload. Unless it is kept, it leaves no files behind.

    `name` is the cluster name to file it under, `size` the expected bytes, if known.
    """
    _validate_name(name)
    return _open_upload(actor, name, size)


@contextmanager
def _open_upload(actor: Actor, name: str, size: int) -> Iterator[Upload]:
    folder = SnapshotFolder(Path(settings.PANEL_HOME) / FOLDER)
    try:
        require_folder(folder.root)
    except BackendError as error:
        raise ConflictError(error.text, code=error.code, advice=error.advice) from error
    capacity = get_available_bytes("", settings.PANEL_SNAPSHOTS_GB * _GB)
    try:
        with folder.uploads.receive(capacity) as incoming:
            incoming.expect(size)
            yield Upload(actor, folder, incoming, name)
    except SpecError as error:
        outcome = Outcome.REJECTED
        record_refusal(
            actor, "snapshot.upload", error.code, target=name, outcome=outcome
        )
        raise


def _validate_name(name: str) -> None:
    """Reject invalid names and the names of existing clusters.

    A cluster's name must select only its own snapshots.
    """
    if not name:
        return
    if not is_dns_label(name):
        problem = Problem(field="name", code="name_invalid", text=dns_label_message())
        raise SpecError([problem])
    if problems := name_problems(name):
        raise SpecError(problems)


def _require_known_version(found: SnapshotContents) -> None:
    version = Version.parse(found.version)
    if version and version.major_minor > NEWEST.major_minor:
        text = say(
            "The snapshot is from etcd {version}, but this panel supports etcd up to "
            "{newest}. Upgrade the panel first.",
            version=found.version,
            newest=str(NEWEST),
        )
        raise upload_error("snapshot_newer", text)


def _name_from_filename(file: str) -> str:
    stem = _DOWNLOAD_SUFFIX.sub("", _SUFFIXES.sub("", PurePath(file).stem)).lower()
    slug = re.sub(r"[^a-z0-9]+", "-", stem).lstrip("-0123456789")
    name = slug[:_MAX_NAME_LENGTH].rstrip("-")
    if not is_dns_label(name):
        return _DEFAULT_NAME
    return free_name(name) if is_taken(name) else name
