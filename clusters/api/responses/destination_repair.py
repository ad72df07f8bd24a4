"""The response about a destination's faulty files."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.backups.destination_repair import DestinationRepair


@derived_from(DestinationRepair)
class DestinationRepairAnswer(Answer):
    """Damaged copies and the files of each cluster's last drill, by their paths."""

    files = described("The panel can copy these again.")
    lost = described("The panel no longer has these. Take a new snapshot.")
    unreadable = described("Manifests of other panels that are missing or damaged.")
    pending = described("A worker has yet to write these.")
    needs_passphrase = described("A request without `passphrase` is refused.")
