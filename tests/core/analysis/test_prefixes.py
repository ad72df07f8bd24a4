"""Prefixes are as deep as is needed to explain a load, and their sums add up."""

import hashlib
import uuid

import pytest
from hypothesis import given
from hypothesis import strategies as some

from clusters.core.analysis.kubernetes import name_resource
from clusters.core.analysis.prefixes import rank_prefixes, with_folders
from clusters.core.analysis.results import HistoryRow, Row, RowKind
from clusters.core.keyspace.encoding import key_from_text

pytestmark = pytest.mark.quick

MANY = 3000


def digest(number):
    return hashlib.md5(b"%d" % number).digest()


def many(pattern, count=MANY, weight=1):
    """Return keys in which `{n}`, `{hex}` and `{uuid}` vary."""
    ids = ((n, uuid.UUID(bytes=digest(n))) for n in range(count))
    return {pattern.format(n=n, hex=u.hex, uuid=u).encode(): weight for n, u in ids}


def rank(weights, **options):
    """Return each row's prefix, which ends with `*` unless it is a key."""
    rows = rank_prefixes({key: (n,) for key, n in weights.items()}, **options)
    return [row.prefix + "*" * (row.kind != RowKind.KEY) for row, _ in rows]


def test_no_keys_give_no_rows():
    assert rank({}) == []


def test_keys_without_weight_are_other_keys():
    assert rank_prefixes({b"a": (0, 3)}) == [(Row(kind=RowKind.OTHER_KEYS), (0, 3))]


def test_a_hot_key_is_named_among_its_neighbors():
    weights = dict.fromkeys(many("/app/{hex}"), (1, 1)) | {b"/app/state": (2000, 5)}
    assert rank_prefixes(weights) == [
        (Row(kind=RowKind.PREFIX, prefix="/app/"), (MANY, MANY)),
        (Row(kind=RowKind.KEY, prefix="/app/state"), (2000, 5)),
    ]


@pytest.mark.parametrize(
    "name",
    ["{n}", "{n:08}", "{hex}", "{uuid}", "id-{n}", "{hex}/data", "2026-01-05T10:{n}"],
)
def test_many_small_keys_give_their_folder(name):
    weights = many(f"/app/sessions/{name}") | {b"/app/config": 1}
    assert rank(weights) == ["/app/sessions/*", "*"]


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("user:{n}", "user:*"),
        ("session_{n}", "session_*"),
        ("job{n}", "job*"),
        ("k{n}", "k*"),
        ("0x00{hex}", "0x00*"),
        ("/tenant-{n}/state", "/tenant-*"),
        ("shop42:orders:{n}", "shop42:orders:*"),
        ("{hex}", "*"),
        ("/{hex}/state", "*"),
    ],
)
def test_keys_without_a_folder_are_grouped_by_a_common_beginning(pattern, expected):
    assert rank(many(pattern)) == [expected]


def test_a_stray_key_does_not_hide_a_common_beginning():
    assert rank(many("0x00{hex}") | {b"0": 1}) == ["0x00*", "*"]


def test_kinds_of_keys_in_one_folder_are_told_apart():
    weights = many("/app/user_{n}", weight=2) | many("/app/order_{n}")
    assert rank(weights) == ["/app/user_*", "/app/order_*"]


@pytest.mark.parametrize("pattern", ["/workers/{n}", "/workers/{n}/state"])
def test_several_equally_busy_keys_give_their_folder(pattern):
    assert rank(many(pattern, 5, weight=100)) == ["/workers/*"]


def test_binary_keys_are_escaped():
    weights = {b"\xff\x00" + digest(n): 1 for n in range(MANY)} | {b"\x01\\": 500}
    assert rank(weights) == [r"\xff\x00*", r"\x01\\"]


def test_a_prefix_does_not_end_within_a_character():
    """All these characters begin with the same byte."""
    weights = {f"用户{chr(0x4E00 + n)}".encode(): 1 for n in range(MANY)}
    assert rank(weights) == ["用户*"]


def test_a_very_long_key_is_shortened():
    assert rank({"键".encode() * 100_000: 1}) == ["键" * 256 + "*"]


def test_a_key_of_very_many_folders_is_named():
    assert rank({b"a/" * 500: 1}) == ["a/" * 500]


def test_the_smallest_rows_give_way_to_the_limit():
    weights = {b"a": 40, b"b": 30, b"c": 20, b"d": 10}
    assert rank(weights, limit=3) == ["a", "b", "*"]


@pytest.mark.parametrize("count", [2, 5, 60, 500])
def test_churning_config_maps_give_one_row_for_their_namespace(count):
    weights = many("/registry/configmaps/shop/cm-{n}", count, weight=10_000)
    weights |= many("/registry/configmaps/ns{n}/kube-root-ca.crt", 20)
    (top, _), (rest, _) = rank_prefixes({key: (n,) for key, n in weights.items()})
    assert (top.kind, top.prefix) == (RowKind.PREFIX, "/registry/configmaps/shop/")
    assert (top.resource, top.namespace) == ("configmaps", "shop")
    assert rest.kind == RowKind.OTHER_KEYS


def test_equally_large_kubernetes_resources_keep_their_rows():
    rows = rank(many("/registry/kind{n}/a/b", 12) | many("/registry/kind{n}/a/c", 12))
    assert sorted(rows) == sorted(f"/registry/kind{n}/a/*" for n in range(12))


@pytest.mark.parametrize(
    ("prefix", "resource", "namespace"),
    [
        ("/registry/", "", ""),
        ("/registry/compact_rev_key", "", ""),
        ("/registry/events/", "events", ""),
        ("/registry/pods/shop/web-0", "pods", "shop"),
        ("/registry/minions/node.example.org", "nodes", ""),
        ("/registry/clusterroles/system:node", "clusterroles", ""),
        ("/registry/services/", "", ""),
        ("/registry/services/specs/shop/", "services", "shop"),
        ("/registry/services/endpoints/shop/web", "endpoints", "shop"),
        ("/registry/cilium.io/", "", ""),
        ("/registry/cilium.io/ciliumnodes/node-1", "ciliumnodes.cilium.io", ""),
        ("/registry/knative.dev/services/shop/", "services.knative.dev", "shop"),
        ("/kubernetes.io/secrets/shop/", "secrets", "shop"),
        ("/openshift.io/oauth/", "", ""),
        ("/openshift.io/oauth/accesstokens/sha256~a", "oauthaccesstokens", ""),
        ("/openshift.io/oauth/authorizetokens/", "oauthauthorizetokens", ""),
        ("/openshift.io/oauth/clients/console", "oauthclients", ""),
        ("/openshift.io/oauth/clientauthorizations/", "oauthclientauthorizations", ""),
        ("/openshift.io/useridentities/", "identities", ""),
        ("/openshift.io/routes/shop/web", "routes", "shop"),
        ("/app/pods/shop/", "", ""),
    ],
)
def test_kubernetes_prefixes_name_resource_and_namespace(prefix, resource, namespace):
    assert name_resource(prefix.encode()) == (resource, namespace)


pieces = [b"/", b"/registry/", b"app", b"a", b"1", b":", b"\0", b"\xff", b"\xe7\x94"]
keys = some.lists(some.sampled_from([*pieces, b"\xa8"]), max_size=5).map(b"".join)
columns = some.tuples(some.sampled_from([0, 1, 2, 50, 10**12]), some.integers(-9, 9))


def find_owner(rows, key):
    """Return the narrowest row that has the key, as the rows' text describes it."""

    def has(row):
        prefix = key_from_text(row.prefix)
        return key == prefix if row.kind == RowKind.KEY else key.startswith(prefix)

    def depth(row):
        return len(key_from_text(row.prefix)), row.kind == RowKind.KEY

    return max(filter(has, rows), key=depth)


@given(some.dictionaries(keys, columns, max_size=30), some.integers(1, 20))
def test_each_key_counts_for_exactly_the_narrowest_row(weights, limit):
    ranked = rank_prefixes(weights, limit)

    expected = {row: (0, 0) for row, _ in ranked}
    for key, (first, second) in weights.items():
        row = find_owner(expected, key)
        expected[row] = (expected[row][0] + first, expected[row][1] + second)
    assert ranked == list(expected.items())
    assert len(ranked) <= limit
    assert all(row.kind != RowKind.OTHER_KEYS for row, _ in ranked[:-1])
    sizes = [sums[0] for row, sums in ranked if row.kind != RowKind.OTHER_KEYS]
    assert sizes == sorted(sizes, reverse=True)


@pytest.mark.parametrize(
    ("prefix", "expected"),
    [
        (b"/registry/blue/events/ci/", ("events", "ci")),
        (b"/registry/blue/example.io/widgets/ci/", ("widgets.example.io", "ci")),
        (b"/registry/pods/events/", ("pods", "events")),
        (b"/registry/blue/", ("", "")),
        (b"/registry/shop/carts/", ("", "")),
    ],
)
def test_another_etcd_prefix_is_not_taken_for_a_resource(prefix, expected):
    assert name_resource(prefix) == expected


def test_equal_rows_are_summed_in_their_deepest_common_folder():
    rows = [
        HistoryRow(kind=RowKind.PREFIX, prefix=f"meta/binlog/{n}/{n}7/", bytes=100)
        for n in range(3)
    ]
    added = with_folders(rows, lambda row: row.bytes)[3:]
    assert [(row.prefix, row.bytes) for row in added] == [("meta/binlog/", 300)]
