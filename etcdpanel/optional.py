"""Libraries without the optional packages that they look for at their start.

What is there for another reason is found by them too, and costs time and memory.
"""

import sys
from importlib import import_module


def import_without(module: str, *, without: tuple[str, ...]) -> None:
    """Load it as if these were not installed; they can be imported afterwards."""
    hidden = [name for name in without if name not in sys.modules]
    # Nothing in the place of a module is Python's own way to say that there is none.
    sys.modules.update(dict.fromkeys(hidden))  # type: ignore[arg-type]
    try:
        import_module(module)
    finally:
        for name in hidden:
            del sys.modules[name]
