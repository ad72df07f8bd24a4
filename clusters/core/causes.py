"""What led to an error."""

from collections.abc import Iterator


def iter_causes(error: BaseException | None) -> Iterator[BaseException]:
    """The error itself first. The library requests keeps some of them only as arguments
    of others."""
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        nested = (arg for arg in error.args if isinstance(arg, BaseException))
        error = error.__cause__ or error.__context__ or next(nested, None)
