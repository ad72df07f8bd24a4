"""A walk reads the next batch during a window, and reports its errors in order."""

import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from clusters.backups.key_pairs import KeyScope, iter_windows
from clusters.core.errors import BackendError
from clusters.core.text import NOTHING

EMPTY_CLUSTER = SimpleNamespace(read_permitted=lambda keys: ([], False))


def test_a_window_does_not_wait_for_the_next_batch():
    is_reading, has_window = threading.Event(), threading.Event()

    def read(start, end):
        if start <= b"a":
            return [SimpleNamespace(key=b"a")]
        is_reading.set()
        assert has_window.wait(30)
        raise BackendError(NOTHING, code="snapshot_damaged")

    snapshot = SimpleNamespace(read=read)
    with closing(iter_windows(snapshot, EMPTY_CLUSTER, KeyScope(b""), b"")) as windows:
        assert [pair.key for pair in next(windows).pairs] == [b"a"]
        assert is_reading.wait(30)
        has_window.set()
        with pytest.raises(BackendError) as raised:
            next(windows)
    assert raised.value.code == "snapshot_damaged"
