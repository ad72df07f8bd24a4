"""Formatting of byte counts."""

_MIB, _GIB = 1024**2, 1024**3
# A 64 MB WAL segment is preallocated, and the database grows next to it.
DISK_NEEDED = 512 * _MIB


def format_in_unit(count: int, reference: int) -> str:
    """Format bytes with at most one decimal, in the unit that suits `reference`."""
    return f"{count / _unit_bytes(reference):.1f}".removesuffix(".0")


def get_unit_name(count: int) -> str:
    """Return the unit that suits a byte count: MB or GB."""
    return "GB" if _unit_bytes(count) == _GIB else "MB"


def _unit_bytes(count: int) -> int:
    return _GIB if count >= _GIB else _MIB
