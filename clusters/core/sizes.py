"""Bytes as people read them."""

_MIB, _GIB = 1024**2, 1024**3
# One WAL segment is 64 MB and is allocated at once; a database grows beside it.
DISK_NEEDED = 512 * _MIB


def format_in_unit(count: int, reference: int) -> str:
    """A count of bytes with one decimal at most, in the unit that suits `reference`."""
    return f"{count / _unit_bytes(reference):.1f}".removesuffix(".0")


def get_unit_name(count: int) -> str:
    """The name of that unit."""
    return "GB" if _unit_bytes(count) == _GIB else "MB"


def _unit_bytes(count: int) -> int:
    return _GIB if count >= _GIB else _MIB
