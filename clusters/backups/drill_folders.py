"""The scratch folders of recovery drills, which hold decrypted data."""

import shutil
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import Path

from clusters.disk import translate_os_errors

# No snapshot key starts like this, so the content is never listed or copied.
_PREFIX = ".drill-"


class DrillFolders:
    """One private folder per operation, in the snapshot folder that workers share."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def create(self, operation: str) -> Path:
        path = self._root / f"{_PREFIX}{operation}"
        with translate_os_errors(self._root):
            path.mkdir(mode=0o700, exist_ok=True)
        return path

    def remove_ended(self, get_active: Callable[[], Collection[str]]) -> None:
        """List the folders before the operations, so that a new drill's is safe."""
        with suppress(OSError):
            for path in list(self._root.glob(f"{_PREFIX}*")):
                if path.name.removeprefix(_PREFIX) not in get_active():
                    shutil.rmtree(path, ignore_errors=True)
