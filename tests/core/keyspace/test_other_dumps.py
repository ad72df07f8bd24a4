"""Other programs' dumps yield their keys or a refusal, never their bookkeeping."""

import io
import json

import pytest

from clusters.core.errors import SpecError
from clusters.core.keyspace.import_formats import KeyFile, ReadOptions

pytestmark = pytest.mark.quick

HEADER = {"cluster_id": 1, "member_id": 2, "revision": 9}
ENTRY = {"key": "L2FwcC9h", "value": "MQ==", "mod_revision": 3}
LEAF = {"key": "/app/a", "value": "1"}
FOLDER = {"key": "/app", "dir": True, "nodes": [LEAF]}


def v2(*nodes, action="get"):
    return {"action": action, "node": {"dir": True, "nodes": list(nodes)}}


def dbx(*more, **fields):
    key, value = ({"encoding": "utf8", "data": text} for text in ("/app/a", "1"))
    entries = [{"key": key, "value": value} | each for each in more or [{}]]
    start = {"format": "dbx-etcd-bundle", "version": 1, "prefix": "/app/"}
    return start | fields | {"entries": entries}


def open_file(content, *, nested_json=False, sort_keys=False):
    text = json.dumps(content, sort_keys=sort_keys)
    return KeyFile(io.BytesIO(text.encode()), ReadOptions(nested_json=nested_json))


@pytest.mark.parametrize("variant", [{}, {"nested_json": True}, {"sort_keys": True}])
@pytest.mark.parametrize(
    ("content", "kind"),
    [
        (v2(FOLDER), "v2"),
        ({"action": "get", "node": LEAF}, "v2"),
        (dbx(), "dbx"),
        ({"header": HEADER, "deleted": 1, "prev_kvs": [ENTRY]}, "etcdctl"),
        ({"header": HEADER, "prev_kv": ENTRY}, "etcdctl"),
    ],
)
def test_a_dump_yields_only_its_keys(content, kind, variant):
    file = open_file(content, **variant)
    assert [each[:3] for each in file] == [(b"/app/a", b"1", 0)]
    assert (file.format, list(file.doubts.to_problems())) == (kind, [])


def test_a_dump_has_its_leases_and_binary_values():
    binary = {"value": {"encoding": "base64", "data": "/w=="}}
    (found,) = open_file(dbx(binary | {"metadata": {"lease": "77"}}))
    assert (found.value, bool(found.lease)) == (b"\xff", True)
    (found,) = open_file(v2(LEAF | {"ttl": 30}))
    assert found.lease
    (found,) = open_file(v2({"key": "/app", "dir": True, "ttl": 30, "nodes": [LEAF]}))
    assert found.lease


def test_a_dump_is_recognized_although_it_is_long():
    assert len(list(open_file(v2(*[LEAF] * 5000)))) == 5000
    bundle = dbx(*[{}] * 2000, clusterId=None)
    assert len(list(open_file(bundle, sort_keys=True))) == 2000


def test_a_v2_answer_without_recursion_needs_acceptance():
    file = open_file(v2(LEAF, {"key": "/web", "dir": True}))
    list(file)
    (problem,) = file.doubts.to_problems()
    assert (problem.code, problem.is_advisory) == ("file_incomplete", False)


def test_a_map_with_the_names_of_a_dump_stays_a_map():
    content = {"action": "get", "node": "n1"}
    assert [each.key for each in open_file(content)] == [b"action", b"node"]
    assert [each[:2] for each in open_file({"deleted": 2})] == [(b"deleted", b"2")]


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ({"Header": HEADER, "Events": [{"kv": ENTRY}]}, "output of a watch"),
        ({"result": {"header": HEADER, "created": True}}, "output of a watch"),
        ({"header": HEADER, "deleted": 2}, "Without --prev-kv"),
        ({"header": {"cluster_id": 1}, "members": [{}]}, "another command"),
        ({"header": HEADER, "succeeded": True, "responses": []}, "another command"),
        ({"version": 2, "items": [LEAF]}, "another tool's list"),
        (v2(LEAF, action="delete"), "to a write"),
        (v2({"key": "/a"}), "incomplete"),
        (v2(7), "incomplete"),
        (dbx(version=2), "only version 1"),
        (dbx({"value": {"encoding": "hex", "data": "31"}}), "wrongly encoded"),
        (dbx({"key": {"encoding": "utf8", "data": ""}}), "incomplete"),
    ],
)
def test_a_refusal_says_what_a_dump_is_and_never_advises_nesting(content, message):
    with pytest.raises(SpecError, match=message) as refusal:
        list(open_file(content))
    assert "nested" not in str(refusal.value)
