"""An import hook that serves moved classes at their old import paths.

The hook replaces one forwarding module per old path. It resolves a class on first
access, so importing an old path loads no more than importing the new one.
Every command loads this module, so it avoids the slow import of `importlib.abc`.
"""

import sys
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

from clusters.compat.moved import MOVED_CLASSES

_OLD_MODULES = frozenset(path.rpartition(".")[0] for path in MOVED_CLASSES)


def install() -> None:
    sys.meta_path.insert(0, _Finder())


def _moved_class(module: str, name: str) -> object:
    path = MOVED_CLASSES.get(f"{module}.{name}")
    if path is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    new_module, new_name = path.rsplit(".", 1)
    return getattr(import_module(new_module), new_name)


def _add_moved_classes(module: ModuleType) -> None:
    vars(module)["__getattr__"] = partial(_moved_class, module.__name__)


class _RemovedModuleLoader:
    """Loads a module that no longer has a file."""

    def create_module(self, _spec: ModuleSpec) -> None:
        """Let Python create the module."""

    def exec_module(self, module: ModuleType) -> None:
        _add_moved_classes(module)


class _ExistingModuleLoader(SourceFileLoader):
    """Loads a module that still exists but has lost a class."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _add_moved_classes(module)


class _Finder:
    """Finds the old modules and leaves all others to the standard finders."""

    def find_spec(
        self,
        fullname: str,
        path: Sequence[str] | None,
        target: ModuleType | None = None,
    ) -> ModuleSpec | None:
        if fullname not in _OLD_MODULES:
            return None
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is None or spec.origin is None:
            return ModuleSpec(fullname, _RemovedModuleLoader())  # type: ignore[arg-type]
        spec.loader = _ExistingModuleLoader(fullname, spec.origin)
        return spec
