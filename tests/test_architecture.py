"""Structural rules for the code: nesting, layers, templates and messages."""

import ast
import re
import string
from functools import cache
from pathlib import Path

import pytest

from clusters.core.health.facts import ClusterHealthFacts, MemberHealthFacts
from clusters.core.observed import HostFacts
from clusters.core.spec import MANAGED_KINDS

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
MAX_NESTING = 3
BLOCKS = (
    *(ast.If, ast.For, ast.While, ast.With, ast.Try, ast.Match),
    *(ast.AsyncFor, ast.AsyncWith),
)
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)

SOURCES = sorted(
    path
    for package in ("clusters", "etcdpanel")
    for path in (ROOT / package).rglob("*.py")
    if "migrations" not in path.parts
)
PARTIALS = sorted((ROOT / "templates").rglob("_*.html"))


def named(path):
    return str(path.relative_to(ROOT))


@cache
def tree(path):
    return ast.parse(path.read_text(encoding="utf-8"))


def headings(page):
    text = (ROOT / page).read_text(encoding="utf-8")
    return set(re.findall(r"^## (\S+)", text, re.MULTILINE))


# Limits


@pytest.mark.parametrize("path", SOURCES, ids=named)
def test_no_function_is_nested_deeply(path):
    deep = {
        node.name: depth
        for node in ast.walk(tree(path))
        if isinstance(node, FUNCTIONS) and (depth := nesting(node)) > MAX_NESTING
    }
    assert not deep


def nesting(node, depth=0):
    """Return the block nesting depth; an `elif` does not add a level."""
    deepest = depth
    for field, value in ast.iter_fields(node):
        children = value if isinstance(value, list) else [value]
        is_elif = isinstance(node, ast.If) and field == "orelse" and len(children) == 1
        for child in children:
            if not isinstance(child, ast.AST) or isinstance(child, FUNCTIONS):
                continue
            is_block = isinstance(child, BLOCKS)
            is_deeper = is_block and not (is_elif and isinstance(child, ast.If))
            deepest = max(deepest, nesting(child, depth + is_deeper))
    return deepest


# Host kinds


@pytest.mark.parametrize("kind", MANAGED_KINDS)
def test_every_kind_of_host_has_a_driver_and_a_page(kind):
    assert kind.value in headings("docs/internals/drivers.md")
    assert has_module("drivers", kind.value)


def test_only_these_step_modules_sleep():
    """A handler that sleeps notices no cancellation, and delays the worker's stop."""
    steps = (ROOT / "clusters/engine/steps").rglob("*.py")
    sleeping = {path.name for path in steps if "sleep(" in path.read_text()}
    # These sleep because returning NotYet would lose their local state.
    assert sleeping == {"migration_source.py", "replayed_space.py", "restore_keys.py"}


def has_module(package, name):
    path = ROOT / "clusters" / package / name
    return path.with_suffix(".py").exists() or (path / "__init__.py").exists()


# Templates


@pytest.mark.parametrize("part", PARTIALS, ids=named)
def test_every_partial_template_is_used(part):
    name = str(part.relative_to(ROOT / "templates"))
    users = [*(ROOT / "templates").rglob("*.html"), *SOURCES]
    others = (path.read_text(encoding="utf-8") for path in users if path != part)
    assert any(f'"{name}"' in text for text in others)


# Messages


def calls(path, name):
    """Yield (location, call) for a name imported from clusters.core.text."""
    nodes = list(ast.walk(tree(path)))
    if not any(
        isinstance(node, ast.ImportFrom)
        and node.module == "clusters.core.text"
        and name in {imported.name for imported in node.names}
        for node in nodes
    ):
        return
    for node in nodes:
        is_call = isinstance(node, ast.Call) and isinstance(node.func, ast.Name)
        if is_call and node.func.id == name:
            yield f"{named(path)}:{node.lineno}", node


def messages():
    """Yield (location, template, parameter names) for every message."""
    for path in SOURCES:
        for where, call in calls(path, "say"):
            (template,) = call.args
            yield where, template, values_of(call)
        for where, call in calls(path, "say_count"):
            _, one, many = call.args
            for template in (one, many):
                yield where, template, values_of(call) | {"count"}


def values_of(call):
    return {keyword.arg for keyword in call.keywords}


def test_every_fact_that_is_read_is_declared():
    """mypy checks neither a lookup of the ORM, nor the key in a TypedDict's `get`."""
    read = re.compile(r'(?:facts|start\.previous)(?:\.get\("|\["|__)(\w+?)(?:__|\b)')
    found = {key for path in SOURCES for key in read.findall(path.read_text("utf-8"))}
    kinds = ClusterHealthFacts, MemberHealthFacts, HostFacts
    assert "serves" in found
    assert not found - {key for kind in kinds for key in kind.__annotations__}


def test_every_message_is_an_extractable_literal():
    for where, template, _ in messages():
        assert isinstance(template, ast.Constant), where
        assert isinstance(template.value, str), where


def test_message_arguments_match_their_placeholders():
    """A message without arguments is filled in later, as in lookup tables."""
    for where, template, given in messages():
        parts = string.Formatter().parse(template.value)
        names = {field for _, field, _, _ in parts if field is not None}
        optional = given & {"count"}
        assert not given or None in given or names | optional == given, where


def test_literal_messages_are_created_only_with_say():
    """A literal passed directly to Text would not be extracted for translation."""
    for path in SOURCES:
        for where, call in calls(path, "Text"):
            assert not (call.args and isinstance(call.args[0], ast.Constant)), where
