"""Name, read and replace single files at a destination, for drills and repairs."""

import hashlib
import json
from collections.abc import Iterable, Iterator
from contextlib import suppress

from clusters.backups.change_log_destination import ChangeLogDestination
from clusters.backups.destination import encode_marker
from clusters.backups.encryption import KeyMatch, match_key
from clusters.core.backups.drill import FileFault
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError


class RepairableDestination(ChangeLogDestination):
    """A destination whose files are addressed by their paths."""

    def list_paths(self) -> set[str]:
        """Return the paths of the files, which in a folder omit the segments."""
        return set(self._list_files())

    def has_file(self, path: str) -> bool:
        """Return whether a small file exists now, whatever the listing showed."""
        return self._read_small(path) is not None

    def match_keys(self) -> Iterator[KeyMatch]:
        """Read the header of each encrypted copy, except those of archives.

        An unreadable file is an error only if no other has the panel's key.
        """
        refusal, matches = None, set[KeyMatch]()
        for path in self.list_copies():
            try:
                found = self._read_start(path) if path.endswith(".age") else None
            except BackendError as error:  # such as an archived file
                if self.affects_all_files(error):
                    raise
                refusal, found = error, None
            if found:
                matches.add(match := match_key(found[0], self._identity))
                yield match
        if refusal and KeyMatch.OWN not in matches:
            raise refusal

    def select_other_key(self, unreadable: Iterable[str]) -> set[str]:
        """Return the snapshots whose files are encrypted, but not with the panel's key.

        `unreadable` are the keys of the snapshots whose manifests could not be read.
        """
        if not self._identity:
            paths = (path for path in self._list_files() if path.endswith(".db.age"))
            return {path.removesuffix(".db.age") for path in paths}
        return set(filter(self._has_other_key, unreadable))

    def _has_other_key(self, key: str) -> bool:
        """A damaged header can look like another key, so the manifest must agree."""
        return (
            self._match_key(self.data_path(key)) is KeyMatch.OTHER
            and self._match_key(self.manifest_path(key)) is not KeyMatch.OWN
        )

    def _match_key(self, path: str) -> KeyMatch:
        with suppress(BackendError):  # such as an archived file
            start, _ = self._read_start(path) or (b"", 0)
            return match_key(start, self._identity)
        return KeyMatch.UNREADABLE

    def find_marker_fault(self) -> FileFault | None:
        """A later format is no fault, nor is the marker of unencrypted copies."""
        if (content := self._read_small(MARKER_FILE)) is None:
            return FileFault.MISSING
        with suppress(ValueError, KeyError, TypeError):
            marker = json.loads(content)
            version = marker["format"]
            if version > 1 or (version == 1 and self._fits(marker["encrypted"])):
                return None
        return FileFault.DAMAGED

    def _fits(self, is_encrypted: object) -> bool:
        if is_encrypted or not self._identity:
            return True
        return not all(p.endswith((".age", ".archive")) for p in self.list_copies())

    def replace_marker(self) -> None:
        self._write_small(MARKER_FILE, encode_marker(is_encrypted=bool(self._identity)))

    def read_key_file(self) -> bytes | None:
        return self._read_small(KEY_FILE)

    def replace_key_file(self, content: bytes, previous: bytes | None) -> None:
        """Keep the previous file under another name: a key cannot be recreated."""
        if previous is None:
            self._create(KEY_FILE, content)
            return
        if previous:
            digest = hashlib.sha256(previous).hexdigest()[:12]
            self._write_small(f"{KEY_FILE}.replaced-{digest}", previous)
        self._write_small(KEY_FILE, content)

    def replace_data(self, manifest: Manifest, chunks: Iterable[bytes]) -> int:
        """Return the size of the stored file."""
        encrypted = self._encrypt_if_enabled(chunks)
        return self._upload(self.data_path(manifest.key), encrypted, manifest.size)

    def replace_manifest(self, manifest: Manifest, panel: str) -> None:
        self._write_manifest(manifest.key, {**manifest.as_json(), "copied_by": panel})
