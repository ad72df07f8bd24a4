"""The `etcdpanel` command: dispatch to subcommands, help and version."""

import os
import re
import subprocess
import sys

import django
import pytest
from django.core.management import get_commands
from packaging.version import Version

from clusters.core.old_names import OLD_COMMANDS
from etcdpanel import __version__, help_page, suggestions
from etcdpanel.home import ROOT
from etcdpanel.suggestions import suggest_commands
from tests.offline import OFFLINE
from tests.promises.stored import recordings

PANEL_COMMANDS = {name for name, app in get_commands().items() if app == "clusters"}
PANEL_COMMANDS -= OLD_COMMANDS.keys()  # help lists only current names


@pytest.fixture
def etcdpanel(tmp_path):
    """Return a function that runs the command with a home that does not exist yet."""

    def run(*arguments, program=("-m", "etcdpanel"), **environment):
        foreign = ("ETCDPANEL_", "DJANGO_", "LC_", "LANG")
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(foreign)}
        home = {"ETCDPANEL_HOME": str(tmp_path / "home")}
        return subprocess.run(
            [sys.executable, *program, *arguments],
            env={**inherited, **OFFLINE, **home, **environment},
            cwd=ROOT,
            capture_output=True,
            text=True,
            check=False,
        )

    return run


@pytest.mark.parametrize("words", [[], ["help"], ["--help"], ["-h"]])
def test_help_fits_one_screen(etcdpanel, tmp_path, words):
    done = etcdpanel(*words, ETCDPANEL_PORT="wrong")

    assert done.returncode == 0
    *lines, home = done.stdout.splitlines()
    assert len(lines) < 23
    assert max(map(len, lines)) <= 80
    assert re.search("^  create-cluster +Create a cluster", done.stdout, re.MULTILINE)
    assert set(help_page.TOPICS) <= set(done.stdout.split())
    assert "etcdpanel help --all" in done.stdout
    assert home == f"Home of this panel: {tmp_path}/home"
    assert not (tmp_path / "home").exists()


def test_the_topics_list_every_command_with_a_summary():
    def commands(topic):
        page = help_page.render_help("etcdpanel", ["help", topic.title()])
        return set(re.findall(r"^  ([\w-]+) +\S", page, re.MULTILINE))

    everything = commands("all")

    assert everything >= {"run", *(name.replace("_", "-") for name in PANEL_COMMANDS)}
    assert everything == set().union(*map(commands, help_page.TOPICS.keys() - {"all"}))
    assert help_page.TOPICS.keys().isdisjoint({*everything, *get_commands()})


@pytest.mark.parametrize("before", [(), ("--url", "http://127.0.0.1:1")])
def test_a_topic_needs_no_panel(etcdpanel, before):
    done = etcdpanel(*before, "help", "backups", ETCDPANEL_PORT="wrong")

    assert done.stdout.startswith("Backups\n  add-destination ")


def test_every_command_has_a_group_and_a_summary():
    grouped = help_page.group_by_subject()

    assert "Other commands" not in grouped
    assert all(all(commands.values()) for commands in grouped.values())


def test_help_follows_the_shell_locale(etcdpanel):
    assert "集群" in etcdpanel("help", LANG="zh_CN.UTF-8").stdout


def test_help_all_includes_django_commands(etcdpanel):
    output = etcdpanel("help", "--all").stdout

    assert "createsuperuser" in output
    assert "makemigrations" in output


@pytest.mark.extended
@pytest.mark.parametrize("name", ["create-cluster", "create_cluster"])
@pytest.mark.parametrize("ask", [lambda n: (n, "--help"), lambda n: ("help", n)])
def test_a_command_has_two_spellings_and_help(etcdpanel, name, ask):
    done = etcdpanel(*ask(name))

    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith(f"usage: etcdpanel {name} ")


@pytest.mark.parametrize("words", [("run", "--help"), ("help", "run")])
def test_run_help_documents_the_port(etcdpanel, words):
    output = etcdpanel(*words).stdout

    assert "--port" in output
    assert "ETCDPANEL_PORT" in output


def test_unknown_command_suggests_the_closest(etcdpanel):
    done = etcdpanel("crate-cluster")

    assert done.returncode == 1
    assert "Unknown command: crate-cluster\nDid you mean create-cluster?" in done.stderr


def test_partial_name_suggests_matching_commands():
    names = ["create-store", "delete-store", "migrate"]

    assert suggest_commands("store", names) == ["create-store", "delete-store"]
    snapshots = ["pin-snapshot", "snapshot-cluster"]
    assert suggest_commands("snapshot", snapshots) == snapshots[::-1]
    assert suggest_commands("xyz", names) == []


def test_synonyms_name_commands_and_hide_none():
    names = {name for group in help_page.group_by_subject().values() for name in group}

    for words, meant in suggestions._SYNONYMS.items():
        assert names >= set(meant)
        assert set(words).isdisjoint({*names, *get_commands()})
    assert suggest_commands("list-members", sorted(names)) == ["show-cluster"]
    assert suggest_commands("show", sorted(names))[0] == "show-cluster"


def test_invalid_setting_prints_one_line(etcdpanel):
    done = etcdpanel("list-stores", ETCDPANEL_HTTPS="yes")

    assert done.returncode == 1
    assert done.stderr == "ETCDPANEL_HTTPS must be True or False, not 'yes'\n"


def test_version_is_the_package_version(etcdpanel):
    assert etcdpanel("--version").stdout.startswith(f"etcdpanel {__version__} (Django ")


def test_manage_py_prints_the_django_version(etcdpanel):
    output = etcdpanel("--version", program=["manage.py"]).stdout
    assert output.strip() == django.get_version()


def test_manage_py_is_the_same_command(etcdpanel):
    output = etcdpanel("create_cluster", "--help", program=["manage.py"]).stdout

    assert output.startswith("usage: manage.py create_cluster ")


def test_version_is_the_newest_release_or_a_development_version_after_it():
    changelog = (ROOT / "CHANGELOG.md").read_text()
    releases = re.findall(
        r"^## (\d[\d.]*) \([\d-]+(?:, commit (\w+))?\)", changelog, re.MULTILINE
    )
    numbers = [Version(number) for number, _ in releases]
    version = Version(__version__)

    assert numbers == sorted(set(numbers), reverse=True)
    assert version.is_devrelease == ("\n## Unreleased\n" in changelog)
    assert version > numbers[0] if version.is_devrelease else version == numbers[0]
    assert {f"openapi-{c}" for _, c in releases if c} == {*recordings("openapi")}


def test_a_topic_of_help_may_be_singular(etcdpanel):
    assert etcdpanel("help", "Backup").stdout == etcdpanel("help", "backups").stdout
