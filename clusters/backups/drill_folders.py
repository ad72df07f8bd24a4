"""The scratch folders of recovery drills, which hold decrypted data."""

import shutil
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

    def member_record(self, operation: str) -> Path:
        """Return the file that exists while a host may have a temporary member."""
        return self._root / f"{_PREFIX}{operation}.json"

    def list_operations(self) -> set[str]:
        with suppress(OSError):
            paths = self._root.glob(f"{_PREFIX}*")
            return {path.stem.removeprefix(_PREFIX) for path in paths}
        return set()

    def remove(self, operation: str) -> None:
        shutil.rmtree(self._root / f"{_PREFIX}{operation}", ignore_errors=True)
