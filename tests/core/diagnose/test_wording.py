"""The reworded and redacted messages of `diagnose`."""

import ast
from pathlib import Path
from string import Formatter

import pytest

from clusters import core
from clusters.core.diagnose.redaction import Redactor
from clusters.core.diagnose.wording import REWORDED

pytestmark = pytest.mark.quick
SOURCES = ("advice/*", "analysis/*", "checkup/*", "external/*", "keyspace/*", "keys")


def list_fields(template):
    return {field for _, field, *_ in Formatter().parse(template) if field}


def test_each_rewording_has_an_original_with_its_parameters():
    folder = Path(core.__file__).parent
    templates = {
        node.value
        for pattern in SOURCES
        for path in folder.glob(f"{pattern}.py")
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
    }
    for start, new in REWORDED.items():
        found = [one for one in templates if one.startswith(start)]
        assert found, start
        assert all(list_fields(new.template) <= list_fields(one) for one in found)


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
