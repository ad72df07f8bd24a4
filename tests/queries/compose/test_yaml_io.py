from contextlib import suppress

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.errors import SpecError
from clusters.queries.compose.yaml_io import (
    MAX_COMPOSE_SIZE,
    dump_compose,
    load_compose,
)

pytestmark = pytest.mark.quick

INVALID = "This is not valid YAML."


def read_error(text):
    with pytest.raises(SpecError) as error:
        load_compose(text)
    (problem,) = error.value.problems
    assert problem.field == "compose"
    return f"{problem.code}: {problem.text}"


def test_numbers_become_strings_as_in_compose():
    text = "a: 1e3\nb: 22:22\nc: 0x10\nd: 10_000\ne: yes\nf: '3.0'\ng: on\nh: 3.0"
    assert load_compose(text) == {
        "a": "1000",
        "b": "22:22",
        "c": "16",
        "d": "10000",
        "e": "yes",
        "f": "3.0",
        "g": "on",
        "h": "3",
    }


def test_tags_are_read_as_compose_does_for_a_single_file():
    text = """
a: !override [1, 2]
b: !reset [3]
c: !!int "1_0"
d: !!str 014
e: !own {f: !other g}
h: [i, !reset j]
"""
    assert load_compose(text) == {
        "a": ["1", "2"],
        "c": "10",
        "d": "014",
        "e": {"f": "g"},
        "h": ["i"],
    }


def test_tabs_are_allowed_outside_indentation():
    text = "a:\tb\t# why\nc: d\te\t\nf: [\tg\t,\th]\t\ni:\t\n  j: k"
    assert load_compose(text) == {
        "a": "b",
        "c": "d\te",
        "f": ["g", "h"],
        "i": {"j": "k"},
    }


def test_anchor_can_be_redefined():
    assert load_compose("a: &x 1\nb: *x\nc: &x 2\nd: *x") == {
        "a": "1",
        "b": "1",
        "c": "2",
        "d": "2",
    }


def test_booleans_and_null_are_parsed():
    assert load_compose("a: true\nb: False\nc: ~\nd:\ne: null") == {
        "a": True,
        "b": False,
        "c": None,
        "d": None,
        "e": None,
    }


def test_anchors_and_merge_keys_are_read():
    text = "x: &x {a: b, c: d}\ny: {<<: *x, c: e}\nz: *x"
    assert load_compose(text) == {
        "x": {"a": "b", "c": "d"},
        "y": {"a": "b", "c": "e"},
        "z": {"a": "b", "c": "d"},
    }


def test_json_is_read_too():
    assert load_compose('{"services": {"a": {"ports": ["1:2"]}}}') == {
        "services": {"a": {"ports": ["1:2"]}}
    }


@pytest.mark.parametrize(
    ("text", "expected_error"),
    [
        ("a: [", f"compose_not_yaml: Line 1, column 5: {INVALID} Close each bracket"),
        ("a:\n\tb: 1", "compose_not_yaml: Line 2: Indented with a tab. YAML"),
        ("a: b\n  \tc: d", "compose_not_yaml: Line 2: Indented with a tab. YAML"),
        ("a:\n  - b\n\t- c", "compose_not_yaml: Line 3: Indented with a tab."),
        ("a: b\nc: x\ufffdy", "compose_not_yaml: Line 2: Not valid UTF-8. Save"),
        (
            "a: b\nc: d: e",
            f"compose_not_yaml: Line 2, column 5: {INVALID} Check this line",
        ),
        ('a: "b', f"compose_not_yaml: Line 1, column 6: {INVALID} Close the quotes"),
        ("a: 1\na: 2", "compose_not_yaml: Line 2, column 1: Duplicate key a"),
        ("? [x]\n: 1", "compose_not_yaml: Line 1, column 3: A key must be a string."),
        (
            "ok: 1\n\x00",
            "compose_not_yaml: Line 2 has a character that YAML does not allow.",
        ),
        (
            "a: b\n---\nc: d",
            f"compose_not_yaml: Line 2, column 1: {INVALID} Keep one document",
        ),
        ("a: *x", "compose_not_yaml: Line 1, column 4: The alias *x has no anchor"),
        ("a: &x [*x]", "compose_not_yaml: Line 1, column 8: The alias *x has no"),
        ("a: {<<: 5}", f"compose_not_yaml: Line 1, column 9: {INVALID} After <<"),
        (
            "- a",
            "compose_invalid: This is not a Compose file: it is not a YAML mapping.",
        ),
        ("", "compose_invalid: This is not a Compose file: it is not a YAML mapping."),
        (
            "a: !!binary aGk=",
            "compose_not_yaml: Line 1, column 4: The tag tag:yaml.org",
        ),
        (
            "a: !!python/object/apply:os.system [id]",
            (
                "compose_not_yaml: Line 1, column 4: The tag"
                " tag:yaml.org,2002:python/object/apply:os.system is not supported"
            ),
        ),
    ],
)
def test_invalid_yaml_reports_position_and_reason(text, expected_error):
    assert read_error(text).startswith(expected_error)


def test_oversized_file_is_rejected_before_parsing():
    assert read_error("#" * (MAX_COMPOSE_SIZE + 1)) == (
        "compose_too_large: The file is larger than 256 KiB."
    )


def test_billion_laughs_is_rejected():
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 10)]
    assert "More than 20000 values" in read_error("\n".join(lines))


def test_too_many_anchors_are_rejected_early():
    anchors = "".join(f"a{number}: &a{number} x\n" for number in range(10_000))
    assert read_error(anchors) == (
        "compose_not_yaml: Line 1001, column 8: More than 1000 anchors."
    )


def test_merge_key_expansion_is_limited():
    lines = ["a0: &a0 {" + ", ".join(f"k{n}: v" for n in range(100)) + "}"]
    lines += [
        f"a{n}: &a{n} {{<<: [{', '.join([f'*a{n - 1}'] * 9)}]}}" for n in range(1, 9)
    ]
    assert "More than 20000 values" in read_error("\n".join(lines))


@pytest.mark.parametrize(
    "text", ["a: " + "[" * 5000, "a: " + "{b: " * 5000, "- " * 5000]
)
def test_deep_nesting_is_rejected_early(text):
    assert "More than 32 levels" in read_error(text)


def test_alias_chains_count_toward_the_depth_limit():
    lines = ["a0: &a0 [x]", *(f"a{n}: &a{n} [*a{n - 1}]" for n in range(1, 60))]
    assert "More than 32 levels" in read_error("\n".join(lines))


@given(st.text(max_size=200))
def test_any_text_is_read_or_refused(text):
    with suppress(SpecError):
        assert isinstance(load_compose(text), dict)


DATA = st.dictionaries(
    st.text(min_size=1, max_size=8),
    st.one_of(st.text(), st.booleans(), st.none(), st.lists(st.text(), max_size=3)),
    min_size=1,
    max_size=5,
)


@given(DATA)
def test_written_yaml_round_trips(data):
    assert load_compose(dump_compose(data)) == data


@given(DATA)
def test_pyyaml_reads_written_yaml_identically(data):
    assert yaml.safe_load(dump_compose(data)) == data


def test_values_are_quoted_and_plain_keys_are_not():
    assert dump_compose({"a": "1", "on": ["22:22"]}, ("said first",)) == (
        '# said first\na: "1"\n"on":\n- "22:22"\n'
    )


ETCD = """services:
  etcd1:
    image: quay.io/coreos/etcd:v3.6.17
    labels: [“mine”]
    environment:
      ETCD_NAME: etcd1
  web:
    image: nginx
    command: “hello”
"""


def test_curly_quotes_are_literal_outside_etcd_settings():
    services = load_compose(ETCD)["services"]
    assert services["web"]["command"] == "“hello”"


@pytest.mark.parametrize(
    ("old", "new", "position"),
    [
        (
            "quay.io/coreos/etcd:v3.6.17",
            "“quay.io/coreos/etcd:v3.6.17”",
            "3, column 12",
        ),
        ("ETCD_NAME: etcd1", "ETCD_NAME: \u2018etcd1\u2019", "6, column 18"),
        ("services", "“services”", "1, column 1"),
        ("  etcd1:", "  “etcd1”:", "2, column 3"),
    ],
)
def test_curly_quotes_in_etcd_settings_are_rejected(old, new, position):
    message = read_error(ETCD.replace(old, new, 1))
    assert message.startswith(f"compose_not_yaml: Line {position}: YAML does not treat")
