"""A host's folder that was moved, renamed or copied after its members were made.

A member's card keeps the flags that it was made with, and they name its folders whole:
so they tell where the host's folder was, and each start names those of today.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from clusters.core.errors import BackendError
from clusters.core.flags import relocate_flag_paths
from clusters.core.names import LABEL
from clusters.core.text import say
from clusters.drivers.process import control
from clusters.drivers.process.folders import FolderStore

VOLUMES_FOLDER, DATA_FOLDER = "volumes", "data"
_DATA_DIR = re.compile(rf"--data-dir=(.+)/{VOLUMES_FOLDER}/[^/]+/{DATA_FOLDER}")
_OWNER_LABEL = f"{LABEL}.installation"


def detect_move(flags: Sequence[str], root: Path) -> tuple[str, str]:
    """Where the host's folder was by a member's flags, and is; empty when it is there
    still."""
    found = (_DATA_DIR.fullmatch(flag) for flag in flags)
    old_root = next((match[1] for match in found if match), "")
    return (old_root, str(root)) if old_root and old_root != str(root) else ("", "")


def relocate_flags(flags: Sequence[str], root: Path) -> tuple[str, ...]:
    """The flags of a member, with its folders where they are."""
    return relocate_flag_paths(flags, *detect_move(flags, root))


def check_original_stopped(instances: FolderStore, name: str, root: Path) -> None:
    """Refuse to start a member of a copy while members of its original run.

    It would join them under the same ID, with older data than it has promised them.
    """
    old_root, _ = detect_move(control.last_command(instances.path(name)), root)
    # Where this user may not look, members that run still hold the ports of these.
    with suppress(PermissionError):
        if old_root and _is_original_running(Path(old_root), instances, name, root):
            raise BackendError(
                say(
                    "This is a copy of {path}, whose members are still running.",
                    path=old_root,
                ),
                code="home_is_a_copy",
                advice=say(
                    "Use only one of the two: stop the members of the other one "
                    "permanently, or delete this copy."
                ),
            )


def _is_original_running(
    old_root: Path, instances: FolderStore, name: str, root: Path
) -> bool:
    """Whether the original is there, and any of its members runs."""
    if not old_root.is_dir() or old_root.samefile(root):
        return False
    original = instances.with_root(old_root / instances.path(name).parent.name)
    # Another panel may have moved in there since: its members are no original.
    owner = instances.read_metadata(name).get("labels", {}).get(_OWNER_LABEL, "")
    member_paths = [
        original.path(other) for other, _ in original.with_label(_OWNER_LABEL, owner)
    ]
    return any(control.get_status(path).process for path in member_paths)
