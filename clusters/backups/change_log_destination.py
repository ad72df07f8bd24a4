"""The segments of change logs at a destination, named as on the panel's disk."""

import re
from collections.abc import Generator
from pathlib import Path

from clusters.backups.encryption import decrypt_stream
from clusters.backups.epoch_records import EpochDestination
from clusters.core.backups.change_log import SEGMENT_FOLDER, Segment
from clusters.disk import translate_os_errors

# A larger file needs the longer timeout of a multipart upload.
_MAX_SINGLE_REQUEST_BYTES = 1 << 20
_PATH = re.compile(rf"([0-9a-f-]{{36}})/{SEGMENT_FOLDER}/([^/]+)")


class ChangeLogDestination(EpochDestination):
    """A destination with its segments, which are encrypted if the snapshots are."""

    def list_segments(self) -> set[tuple[str, str]]:
        """Return the cluster UUID and the name of each segment."""
        if self._location.is_bucket:
            paths = list(self._list_files())
        else:
            with translate_os_errors(root := Path(self._location.address)):
                files = root.glob(f"*/{SEGMENT_FOLDER}/*")
                paths = [str(file.relative_to(root)) for file in files]
        suffix = self._suffix("")
        own = (path.removesuffix(suffix) for path in paths if path.endswith(suffix))
        matches = filter(None, map(_PATH.fullmatch, own))
        return {(found[1], found[2]) for found in matches if Segment.parse(found[2])}

    def save_segment(self, cluster_uuid: str, name: str, content: bytes) -> None:
        if not self._location.is_bucket:  # its disk may have been unmounted since
            self.initialize("", is_known=True)
        path = self._locate(cluster_uuid, name)
        chunks = self._encrypt_if_enabled([content])
        if len(content) > _MAX_SINGLE_REQUEST_BYTES:
            self._upload(path, chunks, len(content))
        else:
            self._write_small(path, b"".join(chunks))

    def read_segment(self, cluster_uuid: str, name: str) -> Generator[bytes]:
        stream = self._download(self._locate(cluster_uuid, name), "")
        return decrypt_stream(stream, self._identity) if self._identity else stream

    def remove_segment(self, cluster_uuid: str, name: str) -> None:
        self._delete(self._locate(cluster_uuid, name))

    def _locate(self, cluster_uuid: str, name: str) -> str:
        return f"{cluster_uuid}/{SEGMENT_FOLDER}/{name}{self._suffix('')}"
