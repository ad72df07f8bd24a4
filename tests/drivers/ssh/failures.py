"""Capture the errors of calls to a host."""

import pytest

from clusters.core.errors import BackendError


def error_of(call, *args, **kwargs) -> BackendError:
    with pytest.raises(BackendError) as raised:
        call(*args, **kwargs)
    return raised.value


def code_of(call, *args, **kwargs) -> str:
    """Return the code of the call's error, or "" if it succeeds."""
    try:
        call(*args, **kwargs)
    except BackendError as error:
        return error.code
    return ""
