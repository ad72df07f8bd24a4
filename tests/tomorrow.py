"""A real etcd that calls itself a patch that comes out after this panel."""

import shutil
from pathlib import Path

from clusters.core.releases import Version, newest_known
from tests import parts

# Its next patches are as long to write as the last one.
LINE = "3.6"


def make_future_etcd(folder: Path) -> Version:
    """Put it into a folder; the answer is what it calls itself."""
    given = parts.etcd_dir(LINE)
    version = Version.parse(given.name)
    assert version is not None
    later = version.next_patch
    assert newest_known(later), "the test bed is behind the panel"
    written, wanted = str(version).encode(), str(later).encode()
    assert len(written) == len(wanted)
    program = folder / "etcd"
    program.write_bytes((given / "etcd").read_bytes().replace(written, wanted))
    shutil.copymode(given / "etcd", program)
    return later
