"""Importing a library without the optional packages that it would detect.

A library also finds packages that were installed for other reasons, and loading them
costs time and memory.
"""

import sys
from importlib import import_module


def import_without(module: str, *, without: tuple[str, ...]) -> None:
    """Import `module` with the `without` packages hidden during the import."""
    hidden = [name for name in without if name not in sys.modules]
    # None in sys.modules makes Python raise ImportError for that module.
    sys.modules.update(dict.fromkeys(hidden))  # type: ignore[arg-type]
    try:
        import_module(module)
    finally:
        for name in hidden:
            del sys.modules[name]
