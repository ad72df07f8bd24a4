"""The file in which each installation records its epoch at a destination."""

from clusters.backups.destination import SnapshotDestination
from clusters.core.epochs import parse_epoch, record_name

_MAX_BYTES = 4096


class EpochDestination(SnapshotDestination):
    """A destination with its epochs, which are encrypted if the snapshots are."""

    def read_epoch(self, installation: str) -> int:
        content = self._read_json(self._epoch_file(installation), _MAX_BYTES)
        return parse_epoch(content.get("epoch"))

    def save_epoch(self, installation: str, epoch: int) -> None:
        self._write_json(self._epoch_file(installation), {"epoch": epoch})

    def _epoch_file(self, installation: str) -> str:
        return record_name(installation) + self._suffix(".json")
