"""A listing equals a naive one for any layout of keys, and makes etcd count few."""

import random
from bisect import bisect_left
from types import SimpleNamespace

import pytest

from clusters.core.keyspace.encoding import NUL, prefix_end
from clusters.etcd.keyspace import tree
from tests.etcd.test_keyspace import list_all


class SortedKeys:
    """A session whose user may read only `prefix`. It sums what etcd would count."""

    revision, lists_leases = 1, True

    def __init__(self, keys, prefix):
        self.keys, self.prefix = sorted(keys), prefix
        self.calls = self.counted = 0

    def range(self, start, end, limit, **_):
        assert start.startswith(self.prefix)
        assert end == prefix_end(self.prefix) or (
            end.startswith(self.prefix) and start < end
        )
        first = bisect_left(self.keys, start)
        last = len(self.keys) if end == NUL else bisect_left(self.keys, end)
        self.calls, self.counted = self.calls + 1, self.counted + last - first
        fields = {"create_revision": 1, "mod_revision": 1, "version": 1, "lease": 0}
        found = self.keys[first : min(last, first + limit)]
        kvs = [SimpleNamespace(key=key, **fields) for key in found]
        return SimpleNamespace(kvs=kvs, count=last - first, more=last - first > limit)


def test_pages_equal_a_naive_listing(monkeypatch):
    for seed in range(500):
        chance = random.Random(seed)
        alphabet = chance.choice([b"\0\1/\xfe\xff", b"-./01", b"/ab", b"/09az\0\xff"])
        keys = {
            bytes(chance.choices(alphabet, k=chance.randint(1, 7)))
            for _ in range(chance.choice([3, 30, 200]))
        }
        prefix, separator = (
            bytes(chance.choices(alphabet, k=chance.choice(lengths)))
            for lengths in ([0, 0, 1, 2], [0, 1, 1, 1, 2, 3])
        )
        monkeypatch.setattr(tree, "NARROW_ABOVE_KEYS", chance.choice([0, 5, 50]))
        rests = [key[len(prefix) :] for key in keys if key.startswith(prefix)]
        parts = (r.partition(separator) if separator else (r, b"") for r in rests)
        expected = sorted({(prefix + p[0] + p[1], bool(p[1])) for p in parts})
        session, limit = SortedKeys(keys, prefix), chance.choice([1, 2, 5, 100])
        found = list_all(session, prefix, separator, limit)
        assert found == (expected, len(rests)), seed


RANDOM = [random.Random(seed).randbytes(16).hex() for seed in range(100)]


@pytest.mark.parametrize(
    ("sizes", "max_calls", "max_counts_per_key"),
    [
        ({f"folder-{n:03}": 200 for n in range(100)}, 115, 3),
        (dict.fromkeys(RANDOM, 200), 200, 12),
        (dict.fromkeys(RANDOM[1:], 110) | {"z": 50_000}, 200, 8),
        ({"x" * 200: 20_000}, 8, 1),
    ],
    ids=["numbered", "sparse", "one huge folder", "one long name"],
)
def test_folders_are_not_counted_again_and_again(
    monkeypatch, sizes, max_calls, max_counts_per_key
):
    monkeypatch.setattr(tree, "NARROW_ABOVE_KEYS", 400)
    keys = [f"/{name}/{n}".encode() for name in sizes for n in range(sizes[name])]
    session = SortedKeys(keys, b"/")
    assert len(tree.list_keys(session, b"/", b"/", 100, "").entries) == len(sizes)
    assert session.calls <= max_calls
    assert session.counted <= max_counts_per_key * len(keys)
