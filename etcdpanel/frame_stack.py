"""Keep CPython from allocating memory for its call stack again and again.

It stores frames in chunks of 16 KB and unmaps a chunk as soon as it is empty. Code that
calls across the end of a chunk therefore pays for two system calls and a page fault
each time.
"""

from collections.abc import Callable
from functools import wraps
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R")
# A frame of 128 KB gets a chunk of twice that size, with room for about 800 others.
_SLOTS = 16 * 1024


def with_large_frame_stack(function: Callable[P, R]) -> Callable[P, R]:
    """Run the function, and all that it calls, in one chunk."""

    @wraps(function)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> R:
        return function(*args, **kwargs)

    wrapper.__code__ = wrapper.__code__.replace(co_stacksize=_SLOTS)  # type: ignore[attr-defined]
    return wrapper
