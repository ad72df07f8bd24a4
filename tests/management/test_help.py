"""`--help` output: purpose, options and runnable examples."""

import re
import shlex

import pytest
from django.core.management import load_command_class

from tests.management.test_documentation import COMMANDS, hyphened


@pytest.fixture
def get_help(monkeypatch):
    """Return a function that gives a command's parser and its help at 80 columns."""
    monkeypatch.setenv("COLUMNS", "80")

    def ask(name, program="etcdpanel"):
        typed = name if program == "manage.py" else hyphened(name)
        command = load_command_class("clusters", name)
        parser = command.create_parser(f"/usr/bin/{program}", typed)
        return parser, parser.format_help()

    return ask


@pytest.mark.parametrize("name", COMMANDS)
def test_help_fits_80_columns_and_uses_the_invoked_name(get_help, name):
    _parser, help_text = get_help(name)

    assert help_text.startswith(f"usage: etcdpanel {hyphened(name)} ")
    assert "manage.py" not in help_text
    assert "_" not in help_text.split("options:")[0].replace("dry_run", "")
    assert max(map(len, help_text.splitlines())) <= 80


@pytest.mark.parametrize("name", COMMANDS)
def test_help_examples_parse(get_help, name):
    parser, help_text = get_help(name)

    lines = help_text.split("Examples:\n")[1].splitlines()
    assert lines
    for line in lines:
        called, arguments = line[: len(parser.prog) + 2], line[len(parser.prog) + 2 :]
        assert called == f"  {parser.prog}"
        assert parser.parse_args(shlex.split(re.split("[>|]", arguments)[0]))


def test_every_option_is_explained(get_help):
    for name in COMMANDS:
        parser, _help_text = get_help(name)
        assert all(action.help for action in parser._actions), name


def test_help_follows_the_shell_locale(get_help, monkeypatch):
    monkeypatch.setenv("LANG", "zh_CN.UTF-8")
    _parser, help_text = get_help("delete_cluster")

    assert "集群" in help_text


@pytest.mark.parametrize(
    ("program", "name", "line"),
    [
        ("etcdpanel", "list_clusters", "etcdpanel create-cluster NAME"),
        ("etcdpanel", "reconcile", "etcdpanel create-cluster NAME"),
        ("manage.py", "list_clusters", "manage.py create_cluster NAME"),
        ("manage.py", "reconcile", "manage.py create_cluster NAME"),
    ],
)
def test_suggested_commands_match_the_invocation_style(program, name, line):
    command = load_command_class("clusters", name)
    command.create_parser(program, name if program == "manage.py" else hyphened(name))

    assert command.command_line("create_cluster", "NAME") == line
