"""The Chinese entry page has the README's commands, and names real settings."""

import re
from pathlib import Path

import pytest

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
ENGLISH = (ROOT / "README.md").read_text()
CHINESE = (ROOT / "README.zh-CN.md").read_text()


def commands(page):
    """Return the lines of code blocks without comments, then the inline commands."""
    blocks = re.findall(r"^```\w*\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)
    lines = [line.split(" # ")[0].strip() for line in "".join(blocks).splitlines()]
    return lines + re.findall(r"`((?:make|uv|pip|etcdpanel) [^`]+)`", page)


def test_both_pages_have_the_same_commands():
    assert {"make demo", "make test"} < set(commands(ENGLISH))
    assert commands(CHINESE) == commands(ENGLISH)


def test_the_pages_link_to_each_other():
    assert "](README.zh-CN.md)" in ENGLISH
    assert "](README.md)" in CHINESE


def test_the_settings_for_mirrors_exist():
    named = set(re.findall(r"`ETCDPANEL_\w+`", CHINESE))
    reference = (ROOT / "docs/reference/settings.md").read_text()
    assert named
    assert {name for name in named if name not in reference} == set()
