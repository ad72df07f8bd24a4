"""Accept the keyword arguments that exported functions had in earlier releases."""

import functools
import inspect
from collections.abc import Callable
from typing import Any

# Current name: released name.
RELEASED_KEYWORDS = {"actor": "asker", "change_request": "wish"}


def accept_released_keywords(namespace: dict[str, Any]) -> None:
    """Wrap each function of a module's `__all__` that has a renamed parameter."""
    for name in namespace["__all__"]:
        value = namespace[name]
        if inspect.isfunction(value):
            namespace[name] = _with_released_keywords(value)


def _with_released_keywords(function: Callable[..., Any]) -> Callable[..., Any]:
    signature = inspect.signature(function)
    renamed = {
        old: new
        for new, old in RELEASED_KEYWORDS.items()
        if new in signature.parameters
    }
    if not renamed:
        return function

    @functools.wraps(function)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        current = {
            name: kwargs.pop(old) for old, name in renamed.items() if old in kwargs
        }
        return function(*args, **current, **kwargs)

    # Introspection keeps showing the released signature.
    vars(wrapper)["__signature__"] = signature.replace(
        parameters=[
            parameter.replace(name=RELEASED_KEYWORDS.get(name, name))
            for name, parameter in signature.parameters.items()
        ]
    )
    return wrapper
