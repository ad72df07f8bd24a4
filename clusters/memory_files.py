"""Files that exist only in memory, for private keys that must be passed as a path.

This calls the C library, because a Python that was built for an old glibc, such as
conda's, lacks `os.memfd_create`.
"""

import ctypes
import os
from functools import cache
from pathlib import Path

_OWN_DESCRIPTORS = Path("/proc/self/fd")
_MFD_CLOEXEC = 1


def has_memory_files() -> bool:
    return _OWN_DESCRIPTORS.is_dir() and hasattr(_load_libc(), "memfd_create")


def create_memory_file(name: str, text: str) -> tuple[int, Path]:
    """Return the file's descriptor, and a path that works until that is closed.

    The path has the process ID, so that it also works for a child.
    """
    descriptor = _load_libc().memfd_create(name.encode(), _MFD_CLOEXEC)
    if descriptor < 0:
        raise OSError(number := ctypes.get_errno(), os.strerror(number))
    try:
        os.fchmod(descriptor, 0o600)
        with open(descriptor, "w", encoding="utf-8", closefd=False) as file:
            file.write(text)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor, _OWN_DESCRIPTORS.resolve() / str(descriptor)


@cache
def _load_libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)
