"""The public Python names of the app, and the parameters of its functions."""

import importlib
import inspect
from typing import Any

from celery import Task

MODULES = ("clusters.models", "clusters.actions", "clusters.queries", "clusters.tasks")
Parameters = list[dict[str, Any]]
Exports = dict[str, Parameters]


def exports() -> Exports:
    found = {}
    for path in MODULES:
        module = importlib.import_module(path)
        for name in sorted(getattr(module, "__all__", None) or _defined_in(module)):
            found[f"{path}.{name}"] = parameters(getattr(module, name))
    return found


def _defined_in(module: Any) -> list[str]:
    return [
        name
        for name, value in vars(module).items()
        if not name.startswith("_")
        and (isinstance(value, Task) or inspect.getmodule(value) is module)
    ]


def parameters(value: Any) -> Parameters:
    """Describe the parameters of a function or Celery task; [] for anything else."""
    function = value.run if isinstance(value, Task) else value
    if not inspect.isroutine(function):
        return []
    return [
        {
            "name": each.name,
            "position": None if each.kind is each.KEYWORD_ONLY else position,
            "required": each.default is each.empty,
        }
        for position, each in enumerate(inspect.signature(function).parameters.values())
        if each.kind not in {each.VAR_POSITIONAL, each.VAR_KEYWORD}
    ]


def find_breaking_changes(promised: Exports, today: Exports) -> list[str]:
    """Return the changes that would break an import or a call."""
    broken = [f"{name}: gone" for name in promised if name not in today]
    for name in sorted(promised.keys() & today.keys()):
        broken += [f"{name} {each}" for each in _changes(promised[name], today[name])]
    return broken


def _changes(promised: Parameters, today: Parameters) -> list[str]:
    now = {each["name"]: each for each in today}
    passed = {each["name"] for each in promised if each["required"]}
    changes = [
        f"{n}: needed now" for n in now if now[n]["required"] and n not in passed
    ]
    for old in promised:
        if old["name"] not in now:
            changes.append(f"{old['name']}: gone")
        elif old["position"] not in {None, now[old["name"]]["position"]}:
            changes.append(f"{old['name']}: moved")
    return changes
