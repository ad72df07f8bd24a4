"""Run the sync of a backup destination, which may take hours, in a separate process.

The new process takes over a lease that was reserved for it.
"""

import sys
import uuid

from clusters.engine.backups.background_process import (
    running_in_background,
    start_background_process,
)


def start_sync_process(destination_id: int, supervisor: int) -> None:
    """Start a sync unless one is running. It exits with process `supervisor`."""
    from clusters.engine.backups import (
        destination_sync,  # not before Django is set up, see `main`
    )

    reservation = f"starting-{uuid.uuid4()}"
    if destination_sync.acquire_destination(destination_id, reservation) is not None:
        start_background_process(__name__, supervisor, destination_id, reservation)


def main(supervisor: str, destination_id: str, reservation: str) -> None:
    with running_in_background(int(supervisor)) as stop:
        from clusters.engine import wiring
        from clusters.engine.backups import destination_sync

        destination_sync.sync_destination(
            int(destination_id), wiring.get_snapshot_catalog(), stop.is_set, reservation
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
