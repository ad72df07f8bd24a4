"""Backup destination: snapshot copies in another folder or an object store.

The layout matches the panel's own folder: CLUSTER-UUID/TIME-rREVISION.db and .json,
with `.age` appended if encrypted. `etcdpanel.json` marks the location as a destination.
The manifest is written last, so a copy without one is unfinished. A cluster's TLS keys
are in CLUSTER-UUID/tls-keys.age, which exists only in encrypted form. Archives of a
panel are in panel-UUID/NUMBER-TIME.archive.
"""

import base64
import json
import os
import re
from collections.abc import Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import obstore
from obstore import exceptions as obstore_errors

from clusters.backups.bucket_listing import list_bucket_files
from clusters.backups.destination_errors import (
    MISSING,
    UNSUPPORTED,
    translate_store_errors,
)
from clusters.backups.encryption import (
    MAX_HEADER_BYTES,
    KeyMatch,
    decrypt_stream,
    encrypt_stream,
    get_encrypted_size,
    lock_identity,
    match_key,
    new_identity,
    unlock_identity,
)
from clusters.backups.object_stores import (
    CHUNK_BYTES,
    ListedFile,
    Store,
    list_folder_files,
    make_private,
    open_bucket_store,
    open_folder_store,
    read_folder_file,
    write_folder_file,
)
from clusters.core.backups import panel_archives
from clusters.core.backups.change_log import SEGMENT_FOLDER
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.backups.key_file import (
    KEY_FILE,
    MARKER_FILE,
    NO_MARKER,
    KeyFiles,
    is_well_formed,
    key_file_error,
    marker_error,
)
from clusters.core.backups.manifest import KEY, Manifest
from clusters.core.epochs import record_name
from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.disk import list_subfolders, sync_folder, translate_os_errors

_DATA_SUFFIX, _MANIFEST_SUFFIX, _ENCRYPTED_SUFFIX = ".db", ".json", ".age"
# S3's limits for multipart uploads: 10,000 parts, less a margin for encryption.
_MIN_PART_BYTES, _MAX_PARTS = 5 << 20, 9_900
_MAX_MANIFEST_BYTES = 1 << 20
_TLS_KEYS_FILE = "tls-keys.age"
# Enough for the records of about 50,000 client certificates.
_MAX_TLS_KEYS_BYTES = 64 << 20
_ABANDONED_AFTER = timedelta(days=1)
_WITHOUT_KEY_FILE = say(
    "Put an intact file back; a panel that still has this destination does that by "
    "itself. Otherwise these copies cannot be read: use another folder."
)
# Matches only names that the panel creates; other files on the disk or bucket are not
# its own. In a folder, a file is written to NAME#NUMBER and then renamed.
_OWN_FILE = re.compile(
    r"((?P<key>[^/]+/\d{4}-\d\d-\d\dT[\d-]{8}Z-r\d[-\w]*)"
    rf"\.(db|json)(\.age)?|{panel_archives.NAME.pattern})"
    r"(?P<unfinished>#\d+)?"
)
_OWN_TOP_FILE = re.compile(
    rf"{re.escape(MARKER_FILE)}|{re.escape(KEY_FILE)}(\.replaced-[0-9a-f]+)?"
    rf"|{record_name('[0-9a-f-]+')}\.json(\.age)?"
)
_COPY = re.compile(
    rf"(?!.*#\d+$)({_OWN_FILE.pattern}"
    rf"|[0-9a-f-]{{36}}/({re.escape(_TLS_KEYS_FILE)}|{SEGMENT_FOLDER}/[^/]+))"
)


@dataclass(frozen=True, slots=True)
class StoredManifest:
    """A destination's manifest and the ID of the panel that wrote it, if recorded."""

    manifest: Manifest
    panel: str


class SnapshotDestination:
    """One backup destination.

    Methods raise BackendError if it rejects a call and Unavailable if it is
    unreachable. `is_versioned` is None until a marker or a manifest is written.
    """

    def __init__(
        self,
        location: DestinationAddress,
        secrets: DestinationSecrets,
        *,
        checksums: bool = True,
    ) -> None:
        self.is_versioned: bool | None = None
        self._location = location
        self._listing: dict[str, ListedFile] | None = None
        self._identity = secrets.identity
        self._locked_identity = base64.b64decode(secrets.locked_identity)
        self._translate_errors = partial(translate_store_errors, location, secrets)
        self._store: Store
        self._uploads: Store
        if location.is_bucket:
            client = partial(open_bucket_store, location, secrets, checksums=checksums)
            self._store = client(for_uploads=False)
            self._uploads = client(for_uploads=True)
        else:
            self._store = self._uploads = open_folder_store(location)

    def shares_disk_with(self, path: Path) -> bool:
        """Return whether this is a folder on the file system that would hold `path`."""
        if self._location.is_bucket:
            return False
        existing = next(entry for entry in (path, *path.parents) if entry.exists())
        return existing.stat().st_dev == Path(self._location.address).stat().st_dev

    def initialize(self, passphrase: str, *, is_known: bool) -> str:
        """Open or set up the destination, and return its encryption key, if any.

        A destination that `is_known` must already be set up: an empty folder may be an
        unmounted disk. An encrypted destination never falls back to unencrypted.
        """
        marker = self._read_small(MARKER_FILE)
        if marker is None and (is_known or self._identity):
            raise self._explain_missing_marker()
        created_identity = ""
        if marker is None:
            # A wrong address fails here. Without a key, this lists unencrypted copies.
            has_plain_copies = bool(self.keys())
            has_key_file = self._read_small(KEY_FILE) is not None
            # If only the marker was lost, it must not hide the copies.
            encrypts = has_key_file or (bool(passphrase) and not has_plain_copies)
            if encrypts and not has_key_file:
                created_identity = self._create_identity(passphrase)
            marker = encode_marker(is_encrypted=encrypts)
            self._create(MARKER_FILE, marker)
            self._detect_versioning(MARKER_FILE)
            marker = (
                self._read_small(MARKER_FILE) or marker
            )  # another panel may have been first
        is_encrypted = _is_encrypted(marker)
        if is_encrypted and not self._identity:
            self._identity = created_identity or self._unlock_identity(passphrase)
        if (passphrase or self._identity) and not is_encrypted:
            raise BackendError(
                say("The copies at this destination are not encrypted."),
                code="place_open",
                advice=say(
                    "Remove the destination and add it with --no-encryption, or "
                    '"encryption": false in REST. Or choose another folder.'
                ),
            )
        return self._identity if is_encrypted else ""

    def list_copies(self) -> list[str]:
        """Return the path of each file that a panel has copied, whatever its key."""
        paths = [*self._list_files(), *dict(self._list_segment_files())]
        return sorted(filter(_COPY.fullmatch, paths))

    def _list_segment_files(self) -> Iterator[tuple[str, int]]:
        """Yield the paths and sizes that the listing of a folder omits."""
        if self._location.is_bucket:
            return
        with translate_os_errors(root := Path(self._location.address)):
            files: list[Path] = []
            for folder in list_subfolders(root, SEGMENT_FOLDER):
                with suppress(FileNotFoundError):  # removed meanwhile
                    files += folder.iterdir()
            for file in files:
                with suppress(FileNotFoundError):  # merged meanwhile
                    yield str(file.relative_to(root)), file.stat().st_size

    def _explain_missing_marker(self) -> BackendError:
        has_key_file = self._read_small(KEY_FILE) is not None
        if has_key_file or self.list_copies():
            return marker_error(
                lacks_key_file=bool(self._identity) and not has_key_file
            )
        text = say(
            "The destination is empty, although the panel has written to it before."
        )
        advice = say("Restore its files, or remove it and add it again.")
        has_files = bool(self._list_files())
        if not self._location.is_bucket:
            advice = say("Mount its disk, or remove the destination and add it again.")
            with translate_os_errors(root := Path(self._location.address)):
                has_files = has_files or any(map(Path.is_file, root.iterdir()))
        if has_files:
            text = say("The destination has none of the copies that the panel wrote.")
        return BackendError(text, code=NO_MARKER, advice=advice)

    @contextmanager
    def one_listing(self) -> Iterator[None]:
        """List the files once for the whole block, since buckets charge for it."""
        self._listing = self._list_files()
        try:
            yield
        finally:
            self._listing = None

    def data_path(self, key: str) -> str:
        return key + self._suffix(_DATA_SUFFIX)

    def manifest_path(self, key: str) -> str:
        return key + self._suffix(_MANIFEST_SUFFIX)

    def tls_keys_path(self, cluster_uuid: str) -> str:
        return f"{cluster_uuid}/{_TLS_KEYS_FILE}"

    def keys(self) -> frozenset[str]:
        """Return FOLDER/NAME of every snapshot that has both its files."""
        return frozenset(self.manifest_times())

    def manifest_times(self) -> dict[str, datetime]:
        """Map each complete snapshot's key to its manifest's modification time."""
        found = self.list_snapshots().items()
        return {key: both[1].modified for key, both in found if both[0] and both[1]}

    def list_snapshots(self) -> dict[str, tuple[ListedFile | None, ListedFile | None]]:
        """Map each key to its data and its manifest, one of which may be missing."""
        names = self._list_files()
        suffix = self._suffix(_MANIFEST_SUFFIX)
        stems = {name.removesuffix(suffix) for name in names if name.endswith(suffix)}
        keys = {key for key in stems if self.data_path(key) in names}
        own = filter(None, map(_OWN_FILE.fullmatch, names))
        keys |= {file["key"] for file in own if file["key"]}
        found = {
            key: (names.get(self.data_path(key)), names.get(self.manifest_path(key)))
            for key in filter(KEY.fullmatch, keys)
        }
        return {key: both for key, both in found.items() if any(both)}

    def clean_up(self) -> None:
        """Delete the partial files that a killed panel left more than a day ago.

        Complete data without a manifest stays: it may be a snapshot's only file.
        """
        cutoff = datetime.now(UTC) - _ABANDONED_AFTER
        for name, listed in self._list_files().items():
            file = _OWN_FILE.fullmatch(name)
            is_partial = file and file["unfinished"] and not self._location.is_bucket
            if is_partial and listed.modified < cutoff:
                path = Path(self._location.address, name)
                with translate_os_errors(path):
                    path.unlink(missing_ok=True)

    def make_private(self) -> None:
        """Close the panel's files in a folder, which earlier releases left open."""
        if self._location.is_bucket:
            return
        with translate_os_errors(root := Path(self._location.address)):
            names = [path.name for path in root.iterdir()]
        unfinished = filter(_OWN_FILE.fullmatch, self._list_files())
        own = filter(_OWN_TOP_FILE.fullmatch, names)
        make_private(root, {*own, *unfinished, *self.list_copies()})

    def is_complete(self, path: str, plain_size: int, listed_size: int) -> bool:
        """Return whether a file has the size of that content, and the panel's key."""
        if not self._identity:
            return listed_size == plain_size
        check = partial(self._fits_header, path, plain_size, listed_size)
        return check() or check()  # the header may have been damaged in transit

    def _fits_header(self, path: str, plain_size: int, listed_size: int) -> bool:
        try:
            found = self._read_start(path)
        except BackendError as error:  # such as an archived file
            if self.affects_all_files(error):
                raise
            header = listed_size - get_encrypted_size(b"", plain_size)
            return 0 < header <= MAX_HEADER_BYTES
        start, size = found or (b"", 0)
        is_own = match_key(start, self._identity) is KeyMatch.OWN
        return is_own and size == get_encrypted_size(start, plain_size)

    def affects_all_files(self, error: BackendError) -> bool:
        """Tell an outage or a missing feature from the refusal of one file."""
        return self._location.is_bucket and error.code in {"place_silent", UNSUPPORTED}

    def _read_start(self, path: str) -> tuple[bytes, int] | None:
        """Return a file's first bytes and its size; None if it is missing."""
        try:
            with self._translate_errors(reading=path):
                found = obstore.get(self._store, path)
                size = found.meta["size"]
                chunks = found.stream(min_chunk_size=MAX_HEADER_BYTES)
                return bytes(next(iter(chunks), b""))[:MAX_HEADER_BYTES], size
        except BackendError as error:
            if error.code != MISSING:
                raise
            return None

    def require_key_file(self) -> None:
        """Raise unless the destination holds the key that new files would get."""
        if self._identity:
            found = self._read_small(KEY_FILE) or b""
            if KeyFiles(self._locked_identity, found, is_tested=False).is_faulty:
                raise key_file_error()

    def manifest(self, key: str) -> Manifest | None:
        """Return a snapshot's manifest, or None if it is unreadable."""
        found = self.read_stored_manifest(key)
        return found.manifest if found else None

    def read_stored_manifest(self, key: str) -> StoredManifest | None:
        """Return a snapshot's manifest and the panel that wrote it, or None."""
        content = self._read_manifest(key)
        with suppress(ValueError):
            return StoredManifest(
                Manifest.from_json(content), str(content.get("copied_by", ""))
            )
        return None

    def save(self, manifest: Manifest, chunks: Iterable[bytes], panel: str = "") -> int:
        """Upload a snapshot, and return the size of its stored data.

        If reading `chunks` fails, nothing is left behind.
        """
        name = self.data_path(manifest.key)
        size = self._upload(name, self._encrypt_if_enabled(chunks), manifest.size)
        self._write_manifest(manifest.key, {**manifest.as_json(), "copied_by": panel})
        return size

    def pin(self, key: str, *, pinned: bool) -> None:
        """Record a pin in the manifest, where other panels see it."""
        if content := self._read_manifest(key):
            self._write_manifest(key, {**content, "pinned": pinned})

    def read_chunks(self, key: str) -> Generator[bytes]:
        """Stream a snapshot's data, decrypted if necessary."""
        return self.decrypt(self._download(key, self._suffix(_DATA_SUFFIX)))

    def read_file(self, path: str, offset: int = 0) -> Generator[bytes]:
        """Stream a file as it is stored, from an offset."""
        return self._download(path, "", offset)

    def decrypt(self, stored: Iterable[bytes]) -> Generator[bytes]:
        yield from decrypt_stream(stored, self._identity) if self._identity else stored

    def stat(self, path: str) -> tuple[int, str]:
        """Return the stored file's size, and a text that changes if it is replaced."""
        with self._translate_errors(reading=path):
            found = obstore.head(self._store, path)
        return found["size"], f"{found['e_tag']} {found['last_modified']}"

    def remove(self, key: str) -> None:
        """Delete a copy if it exists; the manifest goes first to unlist it."""
        for suffix in (_MANIFEST_SUFFIX, _DATA_SUFFIX):
            self._delete(f"{key}{self._suffix(suffix)}")

    def key_file_times(self) -> dict[str, datetime]:
        """Map each cluster UUID that has a TLS key file to its modification time."""
        if not self._identity:
            return {}
        return {
            name.partition("/")[0]: listed.modified
            for name, listed in self._list_files().items()
            if KEY.fullmatch(name) and name.endswith(f"/{_TLS_KEYS_FILE}")
        }

    def read_keys(self, cluster_uuid: str) -> dict[str, Any]:
        """Return the JSON of a TLS key file, or {} if it is missing or damaged."""
        return self._read_json(self.tls_keys_path(cluster_uuid), _MAX_TLS_KEYS_BYTES)

    def save_keys(self, cluster_uuid: str, content: dict[str, Any]) -> None:
        """Replace a cluster's TLS key file; refuse unless it will be encrypted."""
        if not self._identity:
            text = say("The copies at this destination are not encrypted.")
            raise BackendError(text, code="place_open")
        self._write_json(self.tls_keys_path(cluster_uuid), content)

    def remove_keys(self, cluster_uuid: str) -> None:
        self._delete(self.tls_keys_path(cluster_uuid))

    def archives(self) -> list[panel_archives.StoredArchive]:
        """Return the archives of all panels, oldest first."""
        return panel_archives.parse_archives(self._list_files())

    def archive_keys(self) -> tuple[str, bytes]:
        """Return the key that encrypts archives, and its file with the passphrase.

        The file is read only once: one that was damaged or replaced later would make
        every new archive unreadable.
        """
        if not self._identity:
            text = say("The copies at this destination are not encrypted.")
            raise BackendError(text, code="place_open")
        return self._identity, self._read_locked_identity()

    def save_archive(self, name: str, chunks: Iterable[bytes], size: int) -> None:
        """Upload an archive, which is encrypted already."""
        self._upload(name, chunks, size)

    def read_archive(self, name: str) -> Generator[bytes]:
        return self.read_file(name)

    def get_listed_size(self, path: str) -> int | None:
        listed = self._list_files().get(path)
        return listed.size if listed else None

    def remove_archive(self, name: str) -> None:
        self._delete(name)

    def _upload(self, name: str, chunks: Iterable[bytes], size: int) -> int:
        """Return the bytes written; `size` is only an estimate."""
        if not self._location.is_bucket:
            with self._translate_errors():
                size = write_folder_file(Path(self._location.address, name), chunks)
            self._sync(name)
            return size
        written = 0

        def count() -> Iterator[bytes]:
            nonlocal written
            for chunk in chunks:
                written += len(chunk)
                yield chunk

        with self._translate_errors():
            obstore.put(
                self._uploads,
                name,
                count(),
                use_multipart=True,
                chunk_size=max(_MIN_PART_BYTES, size // _MAX_PARTS),
                max_concurrency=2,
            )
        return written

    def _download(self, key: str, suffix: str, offset: int = 0) -> Generator[bytes]:
        name = f"{key}{suffix}"
        options: Any = {"range": {"offset": offset}} if offset else None
        with self._translate_errors(reading=key):  # in a folder, only to check the name
            found = obstore.get(self._store, name, options=options)
        chunks = (
            map(bytes, found.stream(min_chunk_size=CHUNK_BYTES))
            if self._location.is_bucket
            else read_folder_file(Path(self._location.address, name), offset)
        )
        return self._stream(key, chunks)

    def _stream(self, key: str, chunks: Iterable[bytes]) -> Generator[bytes]:
        with self._translate_errors(reading=key):
            yield from chunks

    def _delete(self, name: str) -> None:
        with (
            self._translate_errors(),
            suppress(obstore_errors.NotFoundError, FileNotFoundError),
        ):
            obstore.delete(self._store, name)

    def _list_files(self) -> dict[str, ListedFile]:
        if self._listing is not None:
            return self._listing
        if not self._location.is_bucket:
            return list_folder_files(Path(self._location.address))
        return list_bucket_files(self._store, self._translate_errors)

    def _read_manifest(self, key: str) -> dict[str, Any]:
        """Return a manifest's JSON, or {} if it is missing or damaged."""
        name = self.manifest_path(key)
        return self._read_json(name, _MAX_MANIFEST_BYTES)

    def _read_json(self, name: str, limit: int) -> dict[str, Any]:
        """Only encryption reveals all damage in transit; otherwise two reads agree."""
        earlier: list[bytes] = []
        for _attempt in range(2 if self._identity else 3):
            if (found := self._read_small(name, limit)) is None:
                break
            if self._identity or found in earlier:
                with suppress(ValueError, BackendError):
                    content = json.loads(b"".join(self.decrypt([found])))
                    return content if isinstance(content, dict) else {}
            earlier.append(found)
        return {}

    def _write_manifest(self, key: str, content: dict[str, Any]) -> None:
        name = self.manifest_path(key)
        self._write_json(name, content)
        self._detect_versioning(name)

    def _detect_versioning(self, written: str) -> None:
        """Ask for a new file's version ID, which is "null" if versioning is suspended.

        Cloudflare R2 has no versioning, but its answer to a PUT has a version ID.
        """
        if self._location.is_bucket and self.is_versioned is None:
            with suppress(BackendError, FileNotFoundError), self._translate_errors():
                version = obstore.head(self._store, written)["version"]
                self.is_versioned = version not in {None, "", "null"}

    def _write_json(self, name: str, content: dict[str, Any]) -> None:
        chunks = self._encrypt_if_enabled([json.dumps(content, indent=2).encode()])
        self._write_small(name, b"".join(chunks))

    def _encrypt_if_enabled(self, chunks: Iterable[bytes]) -> Iterable[bytes]:
        if not self._location.is_bucket:  # another disk can be mounted at any time
            self.initialize("", is_known=True)
            self.require_key_file()
        return encrypt_stream(chunks, self._identity) if self._identity else chunks

    def _suffix(self, suffix: str) -> str:
        return f"{suffix}{_ENCRYPTED_SUFFIX}" if self._identity else suffix

    def _create_identity(self, passphrase: str) -> str:
        """Store a new key and return it, or "" if the destination has another one.

        Comparing the stored bytes avoids unlocking them, which takes seconds.
        """
        identity = new_identity()
        locked = lock_identity(identity, passphrase)
        self._create(KEY_FILE, locked)
        return identity if self._read_small(KEY_FILE) == locked else ""

    def _unlock_identity(self, passphrase: str) -> str:
        if not passphrase:
            raise BackendError(
                say("The copies at this destination are encrypted."),
                code="passphrase_missing",
                advice=say(
                    "Remove this destination and add it again with its passphrase."
                ),
            )
        if not is_well_formed(locked := self._read_locked_identity()):
            text = say("The encryption key file ({file}) is damaged.", file=KEY_FILE)
            raise BackendError(text, code="place_key_missing", advice=_WITHOUT_KEY_FILE)
        return unlock_identity(locked, passphrase)

    def _read_locked_identity(self) -> bytes:
        locked = self._locked_identity or self._read_small(KEY_FILE)
        if locked is None:
            text = say(
                "The encryption key file ({file}) is missing from the destination.",
                file=KEY_FILE,
            )
            raise BackendError(text, code="place_key_missing", advice=_WITHOUT_KEY_FILE)
        self._locked_identity = locked
        return locked

    def _read_small(self, name: str, limit: int = _MAX_MANIFEST_BYTES) -> bytes | None:
        try:
            with self._translate_errors(reading=name):
                found = obstore.get(self._store, name)
                return bytes(found.bytes()) if found.meta["size"] <= limit else None
        except BackendError as error:
            if error.code != MISSING:
                raise
            return None

    def _create(self, name: str, content: bytes) -> None:
        """Write a file unless it exists. The caller reads back the one that won.

        Some servers ignore the condition and some reject it. In a folder it needs hard
        links, which FAT and many network file systems lack.
        """
        if self._read_small(name) is not None:
            return
        try:
            with self._translate_errors(), suppress(obstore_errors.AlreadyExistsError):
                obstore.put(self._store, name, content, mode="create")
        except BackendError as error:
            if self._location.is_bucket and error.code != UNSUPPORTED:
                raise
            if self._read_small(name) is None:
                self._write_small(name, content)
        if not self._location.is_bucket:
            make_private(Path(self._location.address), [name])
        self._sync(name)

    def _write_small(self, name: str, content: bytes) -> None:
        if not self._location.is_bucket:
            self._upload(name, [content], len(content))
            return
        with self._translate_errors():
            obstore.put(self._store, name, content)

    def _sync(self, name: str) -> None:
        """Flush a folder's file to survive a power failure; buckets are durable."""
        if self._location.is_bucket:
            return
        path = Path(self._location.address, name)
        with translate_os_errors(path), path.open("rb") as file:
            os.fsync(file.fileno())
            for folder in Path(name).parents:  # the upload may have created them
                sync_folder(Path(self._location.address, folder))


def encode_marker(*, is_encrypted: bool) -> bytes:
    return json.dumps({"format": 1, "encrypted": is_encrypted}).encode()


def _is_encrypted(marker: bytes) -> bool:
    try:
        content = json.loads(marker)
        if content["format"] == 1:
            return bool(content["encrypted"])
    except ValueError, KeyError, TypeError:
        pass
    text = say(
        "The destination's contents were not written by this version of the panel."
    )
    raise BackendError(text, code="place_unknown")
