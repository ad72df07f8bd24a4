"""Files of keys: every export reads back exactly, and faults are named by line."""

import io
import json
from types import SimpleNamespace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from clusters.core.errors import SpecError
from clusters.core.keyspace import documents
from clusters.core.keyspace.export_formats import FORMATS, ExportFormat
from clusters.core.keyspace.import_formats import KeyFile

pytestmark = pytest.mark.quick

HEADER = SimpleNamespace(cluster_id=255, member_id=1, revision=9, raft_term=2)
TRICKY = st.text(" \t\r\n\x85\u2028\ufeff#:-|>'\"\\{}[]&*!%@`no01.é😀", max_size=12)
BYTES = st.binary(max_size=12) | TRICKY.map(str.encode)


def read(content):
    content = content.encode() if isinstance(content, str) else content
    return {each.key: each.value for each in KeyFile(io.BytesIO(content))}


def export(name, values, lease=0):
    """Write each key as a part of its own."""
    writer, meta = (
        FORMATS[name],
        {"create_revision": 1, "mod_revision": 2, "version": 1},
    )
    parts = (
        writer.join([SimpleNamespace(key=key, value=value, lease=lease, **meta)])
        for key, value in values.items()
    )
    count = len(values)
    return writer.begin(HEADER, count) + writer.joint.join(parts) + writer.end(count)


@pytest.mark.parametrize("name", ExportFormat)
@given(st.dictionaries(BYTES.filter(bool), BYTES, max_size=4), st.sampled_from([0, -7]))
@example({b"a": b"\n", b"b": b"x\n\n", b"c": b" x\ny", b"k" * 2000: b""}, 0)
@example({b"header": b"\xff", b"kvs": b"1", b"count": b"2", b"more": b"no"}, 5)
@example({b"---": b"...", b"<<": b"=", b"AB": b"010"}, 0)
def test_an_export_reads_back_exactly(name, values, lease):
    text = export(name, values, lease)
    assert read(text) == values
    assert all(bool(k.lease) == bool(lease) for k in KeyFile(io.BytesIO(text.encode())))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
@pytest.mark.parametrize(
    "text",
    [
        '{\n"/a": "é",\n"/b": ""\n}\n',
        "# keys\n/a: é\n/b:\n",
        "2F61\nC3A9\n2F62\n\n",
        '{"count": 2,\n"kvs": [{"key": "L2E=", "value": "w6k="}, {"key": "L2I="}]}',
    ],
)
def test_files_as_windows_saves_them(text, encoding):
    content = text.replace("\n", "\r\n").encode(encoding)
    assert read(content) == {b"/a": "é".encode(), b"/b": b""}


def test_scalars_stay_text(monkeypatch):
    texts = ["no", "010", "1.50", "1e+3", "null", "~", "2001-02-03", "true"]
    expected = {str(n).encode(): text.encode() for n, text in enumerate(texts)}
    assert read("".join(f"{n}: {text}\n" for n, text in enumerate(texts))) == expected
    for size in range(1, 9):
        monkeypatch.setattr(documents, "_READ_CHARACTERS", size)
        found = read('{"a": 1.50, "b": 1e+3, "c": false, "d": null}')
        assert list(found.values()) == [b"1.50", b"1e+3", b"false", b"null"]
    assert read("a: !!binary |\n  AP8=\n") == {b"a": b"\0\xff"}


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ('{"a": "1",\n\n"b": "2",}', "Line 3: This is not valid JSON"),
        ('{"a": "1",\n"b": "2', "Line 2: This is not valid JSON"),
        ('{"a": "1"}\n{"b": "2"}', "Line 2: There is text after"),
        ('{"a": {"b": 1}}', "Line 1: A value must be text"),
        ('{"a": ["b"]}', "Line 1: A value must be text"),
        pytest.param('{"a": ' + '{"a":' * 10**5, "must be text", id="deep"),
        ('{"": "x"}', "cannot be empty"),
        ('{"a": "\\ud800"}', "wrongly encoded"),
        ('{"kvs": [{"key": "YQ=="},\n{"key": "!"}]}', "Line 2: This entry"),
        ('{"kvs": [7]}', "This entry"),
        (json.dumps({"kvs": [{"key": "YQ==", "lease": 2**63}]}), "This entry"),
        ("a: &x 1\nb: *x\n", "Line 2: A value must be text"),
        ("a:\n  b:\n    c: 1\n", "must be text"),
        ("a: 1\n---\nb: 2\n", "Line 3: A second YAML document"),
        ("a: 1\n@ This export is incomplete.\n", "Line 2: This is not valid YAML"),
        ("61\n62\n63\n", "Line 3: This entry is incomplete"),
        ("/a\nvalue\n", "not a file of keys"),
        ("", "not a file of keys"),
        (b"a: \xff\xfe", "not text in UTF-8"),
        (b"a: b\x01", "control character"),
        ("header: {revision: 3}\nb: c", "Line 2: etcdctl's format has no"),
        ("? !!binary /w==\n: a", "must be text"),
        ("a: {value: x, value: y}", "must be text"),
    ],
)
def test_a_faulty_file_is_refused(content, message):
    with pytest.raises(SpecError, match=message):
        read(content)
