"""The reworded and redacted messages of `diagnose`."""

import ast
from pathlib import Path
from string import Formatter

import pytest

from clusters import core
from clusters.core.diagnose.redaction import Redactor
from clusters.core.diagnose.wording import without_panel
from clusters.core.text import NOTHING, join_sentences, say

pytestmark = pytest.mark.quick


def list_fields(call):
    template = call.args[0].value if isinstance(call, ast.Call) else ""
    return {field for _, field, *_ in Formatter().parse(template) if field}


def test_each_standalone_wording_needs_only_the_parameters_of_its_original():
    calls = [
        node
        for path in Path(core.__file__).parent.rglob("*.py")
        if ".or_standalone(" in (source := path.read_text())
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call)
        and getattr(node.func, "attr", "") == "or_standalone"
    ]
    assert calls
    for call in calls:
        given = {keyword.arg for keyword in call.func.value.keywords}
        assert list_fields(call.args[0]) <= given or None in given, ast.unparse(call)


def test_a_sentence_about_the_panel_is_replaced_or_left_out():
    replaced = say("The panel sees {n}.", n=1).or_standalone(say("{n} seen."))
    dropped = say("The panel can do this.").or_standalone(NOTHING)
    assert str(without_panel(join_sentences(dropped, replaced))) == "1 seen."
    assert replaced.as_json() == {"text": "The panel sees {n}.", "params": {"n": 1}}


@pytest.mark.parametrize(
    ("given", "shown"),
    [
        ("https://db1.corp:2379,http://x:1", "https://host-1:2379,http://host-2:1"),
        ("DB1 and db10", "member-1 and db10"),
        ("ipv4:10.0.0.1:2379, http://10.0.0.1.", "ipv4:host-1:2379, http://host-1."),
        ("ipv6:[fd00::1]:2379", "ipv6:host-1:2379"),
        ("ipv6:%5Bfd00::1%5D:2379", "ipv6:host-1:2379"),
        ("2001:db8::5, [fe80::1%eth0]", "host-1, [host-2]"),
        ("etcd 3.5.36 at 10:30:00", "etcd 3.5.36 at 10:30:00"),
    ],
)
def test_addresses_and_names_get_stable_placeholders(given, shown):
    redactor = Redactor()
    redactor.add("member", ["db1", "etcd", "3"])
    assert redactor.hide(given) == shown


def test_a_name_of_digits_is_hidden_only_where_it_is_a_name():
    redactor = Redactor()
    redactor.add("member", ["4711", "3"])
    text = say("{names} of {count}", names="4711, 3", count="3")
    assert str(redactor.hide_in_text(text)) == "member-n1, member-n2 of 3"
