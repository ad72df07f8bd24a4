"""The error code reference lists the codes in the source, and no others."""

import ast
import re
from functools import cache
from importlib import import_module
from pathlib import Path

import pytest

from clusters.core.backups.storage_warnings import MESSAGES
from clusters.core.checkup.results import ItemCode
from clusters.core.health.diagnosis import ALL_CAUSES
from clusters.core.health.issue import IssueCode

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/error-codes.md"
CODE = re.compile(r"[a-z][a-z0-9_]*")
# Calls whose codes are not in the reference: rejected requests, whose message says what
# to change, and log lines. Any other call that takes a `code` must be documented.
UNLISTED = {
    *("Problem", "ProblemDetails", "Incompatibility", "ErrorDetail", "ValidationError"),
    *("PanelError", "ConflictError", "NotFoundError", "IdempotencyError", "LogLine"),
}


def rows():
    """Return the cells of each table row that begins with a code."""
    lines = re.findall(r"^\| (`.*) \|$", PAGE.read_text(), re.MULTILINE)
    return [line.split(" | ") for line in lines]


def listed():
    return [code for row in rows() for code in re.findall(r"`(\w+)`", row[0])]


@cache
def modules():
    paths = (ROOT / "clusters").rglob("*.py")
    return {
        ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(
            ".__init__"
        ): ast.parse(path.read_text())
        for path in paths
        if "migrations" not in path.parts
    }


def keyword(call, name):
    return next((each.value for each in call.keywords if each.arg == name), None)


def is_documented_call(call):
    """Return whether the call builds a failure, a finding or an acceptable warning."""
    arguments = (*call.args, *(each.value for each in call.keywords))
    if any(getattr(each, "attr", "") == "PASS" for each in arguments):
        return False
    return bool(keyword(call, "can_accept")) or ast.unparse(call.func) not in UNLISTED


def calls(tree):
    return [node for node in ast.walk(tree) if isinstance(node, ast.Call)]


@cache
def helpers(tree):
    """Return the position of `code` in each function that passes it on."""
    found = {}
    for node in ast.walk(tree):
        if not isinstance(node, ast.FunctionDef):
            continue
        names = [each.arg for each in node.args.args if each.arg != "self"]
        passing = [call for call in calls(node) if keyword(call, "code")]
        if "code" in names and any(map(is_documented_call, passing)):
            found[node.name] = names.index("code")
    return found


def imported_helpers(tree):
    return {
        alias.name: position
        for node in tree.body
        if isinstance(node, ast.ImportFrom) and node.module in modules()
        for alias in node.names
        if (position := helpers(modules()[node.module]).get(alias.name)) is not None
    }


def values(node, module):
    """Yield the values of a literal, a module constant or a conditional expression."""
    if isinstance(node, ast.Constant):
        yield node.value
    elif isinstance(node, ast.IfExp):
        yield from values(node.body, module)
        yield from values(node.orelse, module)
    elif isinstance(node, ast.Name) and node.id.isupper():
        yield getattr(import_module(module), node.id)
    elif isinstance(node, ast.Attribute) and node.attr.isupper():
        owner = getattr(import_module(module), ast.unparse(node.value))
        yield getattr(owner, node.attr)


def code_arguments(tree):
    positions = {**imported_helpers(tree), **helpers(tree)}
    for call in filter(is_documented_call, calls(tree)):
        position = positions.get(ast.unparse(call.func), len(call.args))
        yield from call.args[position : position + 1]
        yield keyword(call, "code")


def codes_in_source():
    found = {
        value
        for module, tree in modules().items()
        for argument in code_arguments(tree)
        for value in values(argument, module)
    }
    found |= {*IssueCode, *MESSAGES, *(cause.code for cause in ALL_CAUSES)}
    return {str(each) for each in found if CODE.fullmatch(str(each))}


def test_every_code_in_the_source_is_listed():
    codes = codes_in_source()

    assert {"quorum_timeout", "writes_blocked", "size_even", "copy_overdue"} <= codes
    assert sorted(codes - {*listed(), *ItemCode}) == []  # see checkup-rules.md


def test_every_listed_code_is_in_the_source():
    strings = {
        node.value
        for tree in modules().values()
        for node in ast.walk(tree)
        if isinstance(node, ast.Constant)
    }

    assert listed()
    assert [code for code in listed() if code not in strings] == []


def test_every_code_has_one_row_with_a_cause_and_advice():
    assert sorted({code for code in listed() if listed().count(code) > 1}) == []
    assert [row for row in rows() if len(row) != 3 or not all(row)] == []
