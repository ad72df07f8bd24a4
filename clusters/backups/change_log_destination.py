"""The segments of change logs at a destination, named as on the panel's disk."""

import re
from collections.abc import Generator

from clusters.backups.encryption import decrypt_stream
from clusters.backups.epoch_records import EpochDestination
from clusters.core.backups.change_log import SEGMENT_FOLDER, Segment

# A larger file needs the longer timeout of a multipart upload.
_MAX_SINGLE_REQUEST_BYTES = 1 << 20
_PATH = re.compile(rf"([0-9a-f-]{{36}})/{SEGMENT_FOLDER}/([^/]+)")


class ChangeLogDestination(EpochDestination):
    """A destination with its segments, which are encrypted if the snapshots are."""

    def list_segments(self) -> dict[tuple[str, str], int]:
        """Map the cluster UUID and the name of each segment to its stored size."""
        if self._location.is_bucket:
            sizes = {path: listed.size for path, listed in self._list_files().items()}
        else:
            sizes = dict(self._list_segment_files())
        suffix = self._suffix("")
        own = (path.removesuffix(suffix) for path in sizes if path.endswith(suffix))
        return {
            (found[1], found[2]): sizes[found[0] + suffix]
            for found in filter(None, map(_PATH.fullmatch, own))
            if Segment.parse(found[2])
        }

    def save_segment(self, cluster_uuid: str, name: str, content: bytes) -> int:
        """Return the size of the stored file."""
        path = self.segment_path(cluster_uuid, name)
        chunks = self._encrypt_if_enabled([content])
        if len(content) > _MAX_SINGLE_REQUEST_BYTES:
            return self._upload(path, chunks, len(content))
        self._write_small(path, stored := b"".join(chunks))
        return len(stored)

    def read_segment(self, cluster_uuid: str, name: str) -> Generator[bytes]:
        stream = self._download(self.segment_path(cluster_uuid, name), "")
        return decrypt_stream(stream, self._identity) if self._identity else stream

    def remove_segment(self, cluster_uuid: str, name: str) -> None:
        self._delete(self.segment_path(cluster_uuid, name))

    def segment_path(self, cluster_uuid: str, name: str) -> str:
        return f"{cluster_uuid}/{SEGMENT_FOLDER}/{name}{self._suffix('')}"
