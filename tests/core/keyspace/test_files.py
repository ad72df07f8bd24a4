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
from clusters.core.keyspace.import_formats import KeyFile, ReadOptions, is_rounded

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
        assert list(found.values()) == [b"1.50", b"1e+3", b"false", b""]
    assert read("a: !!binary |\n  AP8=\n") == {b"a": b"\0\xff"}


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ('{"a": "1",\n\n"b": "2",}', "Line 3: JSON does not allow a comma"),
        ('{"a": "1",\n"b": "2', "Line 2: This is not valid JSON"),
        ('{"a": "1"}\n{"b": "2"}', "Line 2: There is text after"),
        ('{"a": {"b": 1}}', "Line 1: A value must be text"),
        ('{"a": ["b"]}', "Line 1: A value must be text"),
        pytest.param('{"a": ' + '{"a":' * 10**5, "must be text", id="deep"),
        ('{"": "x"}', "cannot be empty"),
        ('{"a": "\\ud800"}', "wrongly encoded"),
        ('{"kvs": [{"key": "YQ=="},\n{"key": "!"}]}', "Line 2: .* not in Base64"),
        ('{"kvs": [7]}', "This entry"),
        (json.dumps({"kvs": [{"key": "YQ==", "lease": 2**63}]}), "This entry"),
        ("a: &x 1\nb: *x\n", "Line 2: .* an alias"),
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
        ('{"a": {"value": "x", "value": "y"}}', "more than once"),
        ('{"a": {"value": "x",}}', "comma after the last entry"),
        ('// note\n{"a": "1"}', "comments"),
        ('{"a": "1" // note\n}', "comments"),
        ('{"\\ud83d": "x"}', "wrongly encoded"),
        ('{"kvs": [{"key": "YQ==", "Value": "YQ=="}]}', "Value is unknown"),
        ("/pw: !Xk29a\n", "a tag"),
        ("/pw: !secret db\n", "a tag"),
        ("/pw: ! x\n", "a tag"),
        ("!k /pw: x\n", "a tag"),
        ("/pw: &Xk29a\n", "an anchor"),
        ("/a: é😀\n/color: #ff0000\n", "Line 2: .* a comment"),
        ("/a: 1\n\t/b: 2\n", "a tab"),
        ("```yaml\n/a: 1\n```\n", "Markdown fence"),
        ("2f61\n7b2278223a", "line break"),
        ("Error: context deadline exceeded\n", "failed command"),
        ('{"level":"warn","ts":"2026","msg":"x"}\nError: x\n', "failed command"),
        ('{"code":3, "message":"key is not provided"}', "failed command"),
        ('{"code":3, "message":"x", "details":[]}', "failed command"),
        ('"ClusterID" : 1\n"Key" : "/a"\n', "-w fields"),
        ('{"key":"YQ==","mod_revision":2,"value":"YQ=="}', "one entry"),
        ('/app/a,"{""x"": 1}"\n', "CSV"),
        ('/b: 1\n/app/a={"x": 1}\n', "CSV"),
        ('/app/a\n{"x": 1}\n', "without -w json"),
        ('[{"key":"/abc","value":"root"}]', "jq 'from_entries'"),
        ('[{"key":"a","flags":0,"value":"YQ=="}]', "base64d"),
        ('{"total":1,"list":[{"key":"/r/1","value":{}}]}', "APISIX"),
        ('{"/pg/config": {"ttl": 30}}', "nested_json"),
    ],
)
def test_a_faulty_file_is_refused(content, message):
    with pytest.raises(SpecError, match=message):
        read(content)


def dump(*keys, **fields):
    kvs = [{"key": key, "value": "YQ==", "mod_revision": 2} for key in keys]
    return json.dumps({"header": {"revision": 9}, "kvs": kvs, **fields}) + "\n"


def read_doubts(content):
    list(file := KeyFile(io.BytesIO(content.encode())))
    return list(file.doubts.to_problems())


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (dump("YQ==", more=True, count=4), "1 of the 4 keys"),
        (dump("YQ==", more=True), "more keys follow"),
        (dump("YQ==", count=3) + dump("Yg==", count=1), "1 of the 3 keys"),
        ('{"kvs":[{"key":"/db/user","value":"root"}]}', "decoded already"),
        ('{"kvs":[{"key":"YQ==","ttl":1}]}', "ttl is unknown"),
        ('{"/a": null}', "empty value"),
        ('{"/a": {"value": "1"}}', "Only the field value"),
        ('{"/by\\\\x2dlabel": "on"}', "as an escape"),
        ('{"/a": "k8s\\u0000\\ufffd"}', "U+FFFD"),
        ('{"/a": "C:\\new"}', "backslash in this path"),
        ('{"health": "true"}', "may not be a file of keys"),
        ("/a: x #1\n/b: # later\n", "quotes. Further cases: 1."),
        pytest.param(
            "".join(f"/{n}: é😀\r\n" for n in range(9000)) + "/a: x #1",
            "Line 9001: The text from #",
            id="late comment",
        ),
        ("/a: &x 1\n", "an anchor"),
        ("/a: ~\n", "unquoted null"),
        ("/a: “x”\n", "Curly quotes"),
        ("/a: x\n  y\n", "joined"),
        ("/a\u200b: x\n", "invisible"),
        ("/a,Note: x\n", "CSV"),
        ("/a: 1\nError: context deadline exceeded\n", "error message"),
        ("00ff\n61\n", "every key is binary"),
        ("Warning: Permanently added host\n/a: 1\n", "error message"),
        ("/a=foo: bar\n", "CSV"),
        ('/a: "x\n  y"\n', "joined"),
        ("/a:\n/b: 1\n", "A blank"),
        ('{"/a": "c:\\temp"}', "backslash in this path"),
        (dump("YQ==") + dump("Yg==").replace('"value": "YQ==", ', ""), "--keys-only"),
        (
            dump("YQ==", more=True, count=2) + dump("Yg==", count=1).replace("9", "10"),
            "1 of the 2 keys",
        ),
    ],
)
def test_a_doubt_is_named_and_advisory_unless_keys_are_missing(content, message):
    (problem,) = read_doubts(content)
    assert message in str(problem.text)
    assert problem.is_advisory == (problem.code != "file_incomplete")


def test_a_shell_s_error_is_refused_but_an_export_of_such_values_has_no_doubt():
    with pytest.raises(SpecError, match="failed command"):
        read("./dump.sh: Permission denied\n")
    for value in ("Permission denied", "None", "“x”", "a\nb\n\n"):
        assert read_doubts(export("yaml", {b"/* a=": value.encode()})) == []


def test_decimal_lines_are_not_taken_for_binary_keys_without_acceptance():
    (problem,) = read_doubts("20260101\n12\n20260102\n40\n")
    assert (problem.can_accept, problem.is_advisory) == (True, False)


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (dump("YQ==", count=1) + dump("Yg==", count=1), {b"a": b"a", b"b": b"a"}),
        (
            dump("YQ==", more=True, count=2) + dump("Yg==", count=1),
            {b"a": b"a", b"b": b"a"},
        ),
        (json.dumps(json.loads(dump("YQ=="))["kvs"]), {b"a": b"a"}),
        (json.dumps({"/😀": "😀"}), {"/😀".encode(): "😀".encode()}),
        ("# note\n/a: '#1' # note\n/b: x#y\n---\n", {b"/a": b"#1", b"/b": b"x#y"}),
        ("{/a: !!str 1}", {b"/a": b"1"}),
    ],
)
def test_ordinary_variants_are_read_without_doubt(content, expected, monkeypatch):
    monkeypatch.setattr(documents, "_READ_CHARACTERS", 1)
    assert (read(content), read_doubts(content)) == (expected, [])


def test_options_keep_backslashes_and_nested_json():
    content = rb'{"/by\\x2d": {"ttl": 1.50}, "/l": [1e3]}'
    file = KeyFile(
        io.BytesIO(content), ReadOptions(literal_keys=True, nested_json=True)
    )
    assert [k[:2] for k in file] == [(rb"/by\x2d", b'{"ttl": 1.50}'), (b"/l", b"[1e3]")]


def test_a_rounded_id_is_recognized():
    assert is_rounded(f"{14841639068965180000:x}")
    assert not is_rounded(f"{14841639068965178418:x}")
