"""Values as text, JSON, YAML and hex, Kubernetes objects, and diffs."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.keyspace.diff import MAX_COMPARED_LINES, diff_values
from clusters.core.keyspace.formats import MAX_HEX_BYTES, format_value, preview
from clusters.core.keyspace.kubernetes import KubernetesObject
from clusters.core.keyspace.results import KeyValue

pytestmark = pytest.mark.quick


def field(number, content):
    return bytes([number << 3 | 2, len(content)]) + content


METADATA = field(1, b"web-0") + field(3, b"shop") + field(5, b"1-2") + b"\x38\x81\x01"
POD = (
    b"k8s\0"
    + field(1, field(1, b"v1") + field(2, b"Pod"))
    + field(2, field(1, METADATA) + field(2, b"spec"))
)


def diff(old, new, wanted=""):
    numbers = {"revision": 1, "create_revision": 1, "mod_revision": 1, "version": 1}
    values = (KeyValue(key="a", value=v, size=len(v), **numbers) for v in (old, new))
    return diff_values(*values, wanted)


@pytest.mark.parametrize(
    ("value", "formats"),
    [
        (b"", "text hex"),
        (b"42", "text hex"),
        (b"error: none", "text hex"),
        (b"[NaN]", "text hex"),
        (b'{"a": 1}', "json yaml text hex"),
        (b"a: 1\nb: [2]\n", "yaml text hex"),
        (b"a: 1\nb: [2\n", "text hex"),
        (b"\xff", "hex"),
        (b"a\0", "hex"),
        pytest.param(b"[" * 100_000 + b"]" * 100_000, "text hex", id="deep"),
        pytest.param(b"[" * 32 + b"0" + b"]" * 32, "json yaml text hex", id="limit"),
        pytest.param(b"[" * 33 + b"0" + b"]" * 33, "json text hex", id="deeper"),
        pytest.param(b"a:\n " + b"[" * 32 + b"]" * 32, "text hex", id="deep YAML"),
    ],
)
def test_only_formats_that_apply_are_offered(value, formats):
    shown = format_value(value, "no such format")
    assert list(shown.formats) == formats.split()
    assert shown.format == shown.formats[0]


def test_json_keeps_its_numbers_and_converts_to_yaml():
    value = rb'{"a":1.10,"b":[{},"x\",:"]}'
    expected = '{\n  "a": 1.10,\n  "b": [\n    {},\n    "x\\",:"\n  ]\n}'
    assert format_value(value).text == expected
    assert format_value(b'{"b": [1], "a": "x"}', "yaml").text == "b:\n- 1\na: x\n"
    assert format_value(value, "text").text == value.decode()


def test_hex_dump_is_limited():
    assert format_value(b"A\xff").text == f"00000000  {'41 ff':<47}  A."
    assert format_value(b"\xff" * (MAX_HEX_BYTES + 1)).is_truncated


def test_kubernetes_objects_are_identified():
    pod = KubernetesObject(
        api_version="v1", kind="Pod", name="web-0", namespace="shop", uid="1-2"
    )
    metadata = {"name": "web-0", "namespace": "shop", "uid": "1-2"}
    custom = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
    assert format_value(POD).kubernetes == pod
    assert format_value(json.dumps(custom).encode()).kubernetes == pod
    assert format_value(b"k8s:enc:aescbc:v1:key1:\xff").is_encrypted


@given(st.integers(0, len(POD)), st.binary(max_size=20))
def test_a_damaged_object_is_still_shown(length, rest):
    value = POD[:length] + rest
    assert format_value(value, "hex").text.count("\n") == max(len(value) - 1, 0) // 16
    assert preview(value).encode() or not value


def test_preview_drops_a_cut_character_and_escapes_binary_data():
    assert preview("aé".encode()[:2]) == "a"
    assert preview(b"a\xffb") == r"a\xffb"


def test_diff_uses_a_format_of_both_values():
    assert diff(b'{"a":1}', b'{"a":2}').lines[2:4] == ('-  "a": 1', '+  "a": 2')
    assert diff(b'{"a":1}', b"a").format == "text"
    assert diff(b'{"a":1}', b'{"a": 1}').format == "text"
    assert diff(b"a", b"\xff", "text").format == "hex"
    assert diff(b"a", b"a").lines == ()


def test_diff_of_long_values_has_the_right_line_numbers_and_a_limit():
    lines = b"".join(b"%d\n" % n for n in range(1, 3 * MAX_COMPARED_LINES))
    found = diff(lines, lines.replace(b"\n5000\n", b"\nx\n"))
    assert (found.lines[0], found.is_truncated) == ("@@ -4997,7 +4997,7 @@", False)
    assert diff(lines, b"x" + lines + b"x").is_truncated
