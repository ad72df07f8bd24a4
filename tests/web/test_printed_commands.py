"""Pages and local commands name the program as the panel's machine runs it."""

import pytest
from django.template.loader import render_to_string

from clusters.core.printed_commands import with_program
from clusters.management.printed_commands import make_runnable
from clusters.management.terminal.current import use_terminal
from clusters.management.terminal.local import LocalTerminal
from clusters.web import printed_commands
from tests.management.conftest import manage
from tests.support import builders

__all__ = ["manage"]

PROGRAM = "'/srv/r&d panel/bin/etcdpanel'"
LINE = "etcdpanel cluster show shop"


@pytest.fixture(autouse=True)
def checkout(settings):
    settings.PANEL_COMMAND = PROGRAM


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a && etcdpanel etcdctl shop get k", "a && P etcdctl shop get k"),
        ("“etcdpanel run”, or etcdpanel\n  diagnose.", "“P run”, or P\n  diagnose."),
        ("运行etcdpanel status。", "运行P status。"),
        ("etcdpanel does not know etcd 3.9", None),
        ("/usr/bin/etcdpanel run; celery -A etcdpanel worker", None),
    ],
)
def test_only_command_lines_change(text, expected):
    assert with_program(text, "P") == (expected or text)


def test_connect_names_the_program_only_on_the_panels_machine(visitor, docker):
    builders.cluster_row("demo", bind_address="10.0.0.5")
    root = visitor.get("/clusters/demo/connect/").root
    assert root.id("example-machine-panel").text.count(f"{PROGRAM} etcdctl demo") == 2
    assert root.id("example-remote-panel").text.startswith("etcdpanel etcdctl demo")


def test_rest_and_the_manual_stay_plain(visitor, docker):
    builders.cluster_row("demo")
    for path in ("/api/v1/clusters/demo/example/", "/help/reference/command-line/"):
        response = visitor.client.get(path)
        assert response.status_code == 200
        assert "/srv/r" not in response.text


@pytest.mark.parametrize(
    ("address", "is_shown"), [("127.0.0.1", True), ("192.0.2.1", False)]
)
def test_a_stranger_on_another_machine_sees_no_path(rf, address, is_shown):
    request = rf.get("/", REMOTE_ADDR=address)
    assert ("/srv/r" in printed_commands.make_runnable(LINE, request)) == is_shown


def test_values_stay_as_they_are_stored(rf):
    side = {"size": len(LINE), "preview": LINE}
    stored = (
        render_to_string("migration/_side.html", {"side": side})
        + render_to_string("keys/_diff.html", {"diff": {"lines": [f"+{LINE}"]}})
        + f"<textarea>{LINE}</textarea><input value='{LINE}'>"
        + f"<div data-verbatim><div>{LINE}</div>{LINE}</div>"
    )
    assert stored.count(LINE) == 6
    page = printed_commands.make_runnable(f"{stored}<p>{LINE}</p>", rf.get("/"))
    assert page.startswith(stored)
    assert page.count(LINE) == 6


def test_a_local_command_prints_a_runnable_line_but_plain_json(manage):
    assert f"“{PROGRAM} run”" in manage("status").out
    assert "/srv/r" not in manage("status", "--json").out


def test_a_remote_command_shows_no_path_of_the_server():
    remote = LocalTerminal()
    remote.has_token = True
    with use_terminal(remote):
        assert make_runnable(LINE) == LINE
