"""Collect the classes that callers of the exported functions import or receive."""

import dataclasses
import enum
import importlib
import inspect
import pkgutil
import typing
from collections.abc import Iterator
from typing import Any

from tests.promises.exports import MODULES, Exports, parameters

# Errors that callers catch, and enums that they compare stored strings with.
UNANNOTATED = (
    "clusters.core.errors.BackendError",
    "clusters.core.errors.ConflictError",
    "clusters.core.errors.IdempotencyError",
    "clusters.core.errors.NotFoundError",
    "clusters.core.errors.PanelError",
    "clusters.core.errors.SpecError",
    "clusters.core.errors.Unavailable",
    "clusters.core.health.ClusterState",
    "clusters.core.health.MemberStatus",
    "clusters.core.login.Login",
    "clusters.models.check.CheckState",
    "clusters.models.discovery_token.TokenState",
    "clusters.models.operation.State",
    "clusters.models.step.StepState",
)


def classes() -> dict[str, Exports]:
    """Map each class's import path to its public attributes and their parameters."""
    pending = [*map(resolve, UNANNOTATED), *_exported_classes()]
    found: dict[str, Exports] = {}
    while pending:
        cls = pending.pop()
        path = f"{cls.__module__}.{cls.__name__}"
        if path in found:
            continue
        found[path] = attributes(cls)
        if dataclasses.is_dataclass(cls) or issubclass(cls, tuple):
            pending += _classes_in(*typing.get_type_hints(cls).values())
    return dict(sorted(found.items()))


def resolve(path: str) -> Any:
    module, _, name = path.rpartition(".")
    return getattr(importlib.import_module(module), name)


def attributes(cls: type) -> Exports:
    """Return the fields, enum members, properties and methods that the app defines."""
    names = {
        name
        for base in cls.__mro__
        if base.__module__.startswith("clusters.")
        for name in (*vars(base), *inspect.get_annotations(base))
        if not name.startswith("_")
    }
    if issubclass(cls, enum.Enum):
        names |= set(cls.__members__)
    values = {name: getattr(cls, name, None) for name in sorted(names)}
    return {
        name: parameters(value) if callable(value) else []
        for name, value in values.items()
    }


def _exported_classes() -> Iterator[type]:
    for module in map(pkgutil.resolve_name, MODULES):
        for name in getattr(module, "__all__", ()):
            value = getattr(module, name)
            if inspect.isfunction(value):
                yield from _classes_in(*typing.get_type_hints(value).values())
            else:
                yield value


def _classes_in(*hints: Any) -> Iterator[type]:
    for hint in hints:
        if isinstance(hint, list):  # the parameters of a Callable
            yield from _classes_in(*hint)
        elif typing.get_args(hint):
            yield from _classes_in(*typing.get_args(hint))
        elif isinstance(hint, type) and hint.__module__.startswith("clusters."):
            yield hint
