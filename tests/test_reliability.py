"""The table of faults and the tests marked with `fault` match."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
PAGE = (ROOT / "docs/internals/fault-tests.md").read_text()
LINES = re.findall(r"^\| ([FP]\d+) \|(.*)\|$", PAGE, re.MULTILINE)
ROWS = dict(LINES)
NAMED = re.compile(r"`(tests/[\w/]+\.py)(?:::(\w+))?`")


@cache
def functions(file):
    tree = ast.parse((ROOT / file).read_text())
    return {n.name: n for n in ast.walk(tree) if isinstance(n, ast.FunctionDef)}


def marked():
    """Yield the fault ID, file and name of each marked test."""
    for file in sorted((ROOT / "tests/faults").rglob("test_*.py")):
        for name, function in functions(str(file.relative_to(ROOT))).items():
            for mark in function.decorator_list:
                if ast.unparse(mark).startswith("pytest.mark.fault("):
                    for fault in mark.args:
                        yield fault.value, str(file.relative_to(ROOT)), name


@pytest.mark.parametrize("fault", ROWS)
def test_each_fault_has_a_test(fault):
    assert NAMED.search(ROWS[fault])


def test_each_fault_has_one_row():
    assert len(ROWS) == len(LINES)


def test_each_listed_test_exists():
    for file, name in NAMED.findall(PAGE):
        assert (ROOT / file).exists(), file
        assert not name or name in functions(file), (file, name)


def test_each_fault_test_is_listed_in_its_row():
    missing = [
        (fault, name)
        for fault, file, name in marked()
        if f"`{file}::{name}`" not in ROWS.get(fault, "")
        and f"`{file}`" not in ROWS.get(fault, "")
    ]
    assert not missing
