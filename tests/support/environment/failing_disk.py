"""A disk on which some paths cannot be examined."""

import errno
import os
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch


@contextmanager
def failing_stat(name):
    """Raise an I/O error for every path with this last part."""
    stat = os.stat

    def fail(path, **options):
        if not isinstance(path, int) and Path(path).name == name:
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return stat(path, **options)

    with patch.object(os, "stat", fail):
        yield
