"""docs/reference/command-line.md documents every command, option and exit code."""

import re
from pathlib import Path

import pytest
from django import get_version
from django.core.management import CommandError, get_commands, load_command_class

from clusters.core.command_lookup import get_module
from clusters.core.command_names import TOP_LEVEL, VERBS
from clusters.core.old_names import OLD_COMMANDS
from clusters.management.base import ExitCode
from tests.management import reference
from tests.promises.stored import read_recording

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/command-line.md"
COMMANDS = sorted(name for name, app in get_commands().items() if app == "clusters")


def hyphened(name):
    return name.replace("_", "-")


def doc_section(name):
    return re.search(
        rf"^###? {name}\n(.*?)(?=^##|\Z)", PAGE.read_text(), re.DOTALL | re.MULTILINE
    ).group(1)


def own_options(name):
    parser = reference.create_parser(name)
    suppressed = "==SUPPRESS=="
    return {
        action.option_strings[-1]
        for action in parser._actions
        if action.option_strings and action.help != suppressed
    } - {"--help", "--skip-checks"}


def test_every_module_has_a_section_or_is_an_old_name():
    documented = {*map(get_module, VERBS), *TOP_LEVEL}
    assert sorted({*documented, *OLD_COMMANDS, "set_role"}) == COMMANDS


def test_the_table_of_old_names_has_exactly_the_released_commands():
    released = read_recording(reference.OLD_RELEASE)["commands"].keys() - {*TOP_LEVEL}
    listed = re.findall(r"(?m)^\| `([a-z-]+)", doc_section("Old names"))
    assert {*listed} == {*map(hyphened, released)}


def options_in(title):
    lines = doc_section(title).splitlines()
    rows = [line.split("|")[1] for line in lines if line.startswith("| `")]
    return set(re.findall(r"`(?:-[a-z-]+, )?(--[a-z-]+)", "".join(rows)))


@pytest.mark.parametrize("name", [*TOP_LEVEL, *VERBS])
def test_doc_section_lists_exactly_the_command_options(name):
    own = own_options(name) - options_in("Common options")
    assert options_in(name) == own
    assert f"`etcdpanel {name}" in doc_section(name)
    assert f"(#{name.replace(' ', '-')})" in PAGE.read_text()


def test_the_page_is_current():
    page = PAGE.read_text(encoding="utf-8")

    assert reference.render(page) == page, "run `make docs`"


def test_regenerating_restores_the_help_and_keeps_the_notes():
    page = PAGE.read_text(encoding="utf-8")
    edited = page.replace("It deletes no file.", "A new note.")
    outdated = edited.replace("Restart a member.", "Outdated help.")

    assert page != edited != outdated
    assert reference.render(outdated) == edited


def test_every_exit_code_is_explained():
    text = doc_section("Exit codes")
    for code in ExitCode:
        assert f"| {code.value} |" in text


def test_version_option_means_the_etcd_version():
    parser = load_command_class("clusters", "create_cluster").create_parser("m", "c")
    given = parser.parse_args(["a", "--version", "3.6.17"])
    assert given.version == "3.6.17"


def test_version_option_elsewhere_prints_djangos_and_refuses_a_value(capsys):
    command = load_command_class("clusters", "upgrade_cluster")
    parser = command.create_parser("manage.py", "upgrade_cluster")

    with pytest.raises(CommandError, match="no option --version"):
        parser.parse_args(["a", "--version", "3.6.17"])
    with pytest.raises(SystemExit) as ended:
        parser.parse_args(["--version"])

    assert (ended.value.code, capsys.readouterr().out) == (0, f"{get_version()}\n")
