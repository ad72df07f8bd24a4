"""The machines that tests/testbed/up keeps running: up|down|exists FOLDER ENGINE."""

import json
import sys
from pathlib import Path

from tests.machines.bed import Bed, in_parallel
from tests.machines.machine_set import (
    MachineSet,
    find_kept_sets,
    remove_unowned_sets,
    run_set,
)

# By file name: the kind, number and name prefix of the machines.
KEPT_SETS = {
    "machines.json": ("systemd", 4, "machine"),
    "engines.json": ("docker", 3, "engine"),
}


def up(bed: Bed) -> None:
    """Start the machines; existing ones that are off boot with their data."""

    def start(file: str) -> None:
        kind, count, prefix = KEPT_SETS[file]
        with run_set(bed, kind, count, prefix=prefix) as machines:
            bodies = [machine.host_body() for machine in machines]
            (bed.folder / file).touch(mode=0o600)
            (bed.folder / file).write_text(json.dumps(bodies, indent=2) + "\n")
            machines.keep()

    if exists(bed):
        in_parallel(MachineSet.restore, find_kept_sets(bed))
    else:
        down(bed)
        in_parallel(start, KEPT_SETS)


def down(bed: Bed) -> None:
    for file in KEPT_SETS:
        (bed.folder / file).unlink(missing_ok=True)
    remove_unowned_sets(bed, kept_too=True)


def exists(bed: Bed) -> bool:
    has_files = all((bed.folder / file).exists() for file in KEPT_SETS)
    return has_files and len(find_kept_sets(bed)) == len(KEPT_SETS)


def main(command: str, folder: str, engine_url: str) -> int:
    bed = Bed(Path(folder), engine_url)
    if command == "exists":
        return 0 if exists(bed) else 1
    {"up": up, "down": down}[command](bed)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
