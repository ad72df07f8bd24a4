"""Import what a package exports on first use, so that a process loads only its share.

The package lists its exports once, as imports and aliases under `if TYPE_CHECKING:`.
Type checkers and editors read that block as usual, and this module parses it.
"""

import ast
import sys
from importlib import import_module
from pathlib import Path
from types import ModuleType

from clusters.compat.keywords import accept_released_keywords


def export_on_use(package: str) -> None:
    """Give the package an `__all__`, and attributes that import themselves."""
    module = sys.modules[package]
    origins = _read_exports(Path(str(module.__file__)))

    class Package(ModuleType):
        """The type of a module that imports its exports when they are read."""

        def __getattr__(self, name: str) -> object:
            if name not in origins:
                raise AttributeError(f"module {package!r} has no attribute {name!r}")
            source, attribute = origins[name]
            value = getattr(import_module(source), attribute)
            return vars(self).setdefault(name, accept_released_keywords(value))

        def __setattr__(self, name: str, value: object) -> None:
            # Importing a submodule must not hide an export of the same name.
            if name not in origins or not isinstance(value, ModuleType):
                super().__setattr__(name, value)

        def __dir__(self) -> set[str]:
            return {*vars(self), *origins}

    vars(module)["__all__"] = sorted(origins)
    module.__class__ = Package


def _read_exports(file: Path) -> dict[str, tuple[str, str]]:
    """Return the module that defines each export, and its name there."""
    tree = ast.parse(file.read_bytes())
    (block,) = (node for node in tree.body if isinstance(node, ast.If))
    origins: dict[str, tuple[str, str]] = {}
    for node in block.body:
        match node:
            case ast.ImportFrom(module=str(module), names=names):
                origins |= {n.asname or n.name: (module, n.name) for n in names}
            case ast.Assign(targets=[ast.Name(id=alias)], value=ast.Name(id=name)):
                origins[alias] = origins[name]
            case _:
                raise ImportError(f"{file}:{node.lineno} is no import or alias")
    return origins
