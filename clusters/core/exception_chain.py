"""Traversal of an exception's chain of causes."""

from collections.abc import Iterator


def iter_causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the error, then each of its causes.

    The requests library stores some causes only as arguments of other exceptions.
    """
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        nested = (arg for arg in error.args if isinstance(arg, BaseException))
        error = error.__cause__ or error.__context__ or next(nested, None)
