"""`etcdpanel write-deploy-files`: copy the files of `deploy/` to a folder."""

import shutil
from pathlib import Path

from etcdpanel.installation import DEPLOY_FILES
from etcdpanel.up.console import print_error, say


def write_deploy_files(folder: Path) -> int:
    """Return the exit code. A file that may have been edited is never overwritten."""
    sources = {
        folder / source.relative_to(DEPLOY_FILES): source
        for source in sorted(DEPLOY_FILES.rglob("*"))
        if source.is_file()
    }
    try:
        if existing := [target for target in sources if target.exists()]:
            print_error(f"{existing[0]} exists. Name a new or empty folder.")
            return 2
        for target, source in sources.items():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target)
            say(str(target))
    except OSError as error:
        print_error(f"Cannot write {error.filename or folder}: {error.strerror}.")
        return 1
    return 0
