"""The steps by hand are pasted into a terminal, with a password and new addresses."""

import re
import shlex
import sys

import pytest

from etcdpanel.installation import ROOT
from tests.scenarios.external.round_trip import connect, first_verified_snapshot
from tests.support.commands.screen import Screen
from tests.support.external.external_etcd import running_etcd
from tests.support.external.external_repair import Operator, kill, wipe
from tests.support.ports import free_ports
from tests.up.panels import until

PASSWORD = " planted \\n $HOME 'pass' "
ETCD_PROMPT, PANEL_PROMPT = "etcd password: ", "Password of root: "


class Desk(Operator):
    """Pastes scripts into one bash on a terminal, which starts without credentials."""

    def __init__(self, panel, etcd, folder):
        super().__init__(etcd, folder)
        program = folder / "bin/etcdpanel"
        program.write_text(
            f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m etcdpanel "$@"\n'
        )
        program.chmod(0o755)
        variables = {
            **panel.panel.environment,
            "PATH": f"{folder}/bin:/usr/bin:/bin",
            "PYTHONPATH": str(ROOT),
            "HISTFILE": str(folder / "history"),
            "PS1": "desk> ",
        }
        self.screen = Screen(["bash", "--norc", "--noediting", "-i"], variables)

    def text(self, step):
        return next(one["text"] for one in self.steps[step] if not one["member"])

    def paste(self, text, prompt=""):
        """Return the exit status of the last command, and what the terminal shows."""
        begin = len(self.screen.text)
        self.screen.type(f"{text}\n")
        if prompt:
            # The echo of the script has the prompt too, but not at the very end.
            until(
                lambda: self.screen.text.endswith(prompt) and not self.screen.echoes,
                explain=lambda: self.screen.text,
            )
            self.screen.type(f"{PASSWORD}\n")
            until(lambda: self.screen.text.endswith("desk> "))
        self.screen.type('echo "status $?."\n')
        found = until(
            lambda: re.search(r"status (\d+)\.", self.screen.text[begin:]),
            explain=lambda: self.screen.text,
        )
        return int(found[1]), self.screen.text[begin:]

    def succeed(self, text, prompt=""):
        status, shown = self.paste(text, prompt)
        assert status == 0, shown
        return shown

    def insist(self, text):
        return until(lambda: self.paste(text), 90, holds=lambda done: not done[0])[1]

    def join_elsewhere(self, number):
        """Add the member at a new address, correcting only the step that says so."""
        (member,) = self.members(f"add-{number}")
        wipe(member)
        text = self.text(f"add-{number}")
        old = member.url, member.peer_url
        member.url, member.peer_url = (f"http://127.0.0.1:{n}" for n in free_ports(2))
        for before, now in zip(old, (member.url, member.peer_url), strict=True):
            text = text.replace(before, now)
            member.flags = [flag.replace(before, now) for flag in member.flags]
        printed = self.insist(text)
        self.configure(member, re.findall(r'ETCD_INITIAL_CLUSTER="(.*)"', printed)[0])
        member.start()


@pytest.fixture
def desk(panel, name, tmp_path):
    with running_etcd(tmp_path / "members", 3) as etcd:
        etcd.etcdctl("user", "add", "root", f"--new-user-password={PASSWORD}")
        etcd.etcdctl("user", "grant-role", "root", "root")
        etcd.etcdctl("auth", "enable")
        etcd.login = {"user": "root", "password": PASSWORD}
        connect(panel, name, etcd.body)
        first_verified_snapshot(panel, name)
        opened = Desk(panel, etcd, tmp_path)
        with opened.screen:
            opened.succeed(f"cd {tmp_path}")
            yield opened
            opened.succeed("history")
            assert "planted" not in opened.screen.text


def await_verdict(panel, name, **wanted):
    return panel.await_check(
        name, lambda page: wanted.items() <= page["verdict"].items()
    )


def assert_all_are_watched(panel, name, etcd):
    page = await_verdict(panel, name, state="healthy")
    assert page["external"]["endpoints"] == etcd.urls
    assert (page["serving"], page["size"]) == (3, 3)
    assert [note["code"] for note in page["verdict"]["notes"]] == ["logged_in"]


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_a_lost_member_is_replaced_at_a_new_address(panel, name, desk, is_interrupted):
    path = f"/clusters/{name}/repair-commands/"
    kill(desk.etcd.members[2])
    await_verdict(panel, name, state="degraded")
    desk.follow(panel.get(path)["steps"])
    assert "node-3" in desk.paste(desk.text("ask"), PANEL_PROMPT)[1]
    desk.succeed(desk.text("setup"), ETCD_PROMPT)
    desk.succeed(desk.text("save"))
    desk.insist(desk.text("remove"))
    desk.join_elsewhere(1)
    page = await_verdict(panel, name, state="degraded", code="fewer_voters")
    assert (page["size"], page["missing_voters"]) == (2, 1)
    if is_interrupted:
        desk.succeed("unset ETCDCTL_USER ETCDCTL_PASSWORD CLIENT_URL_1")
        until(
            lambda: desk.follow(panel.get(path)["steps"]) or "promote" in desk.steps,
        )
        desk.succeed(desk.text("login"), ETCD_PROMPT)
        desk.insist(desk.text("promote"))
        desk.succeed(desk.text("connection-listed"), PANEL_PROMPT)
    else:
        desk.insist(desk.text("promote-1"))
        desk.succeed(desk.text("connection"), PANEL_PROMPT)
        assert "3 of 3 members healthy" in desk.paste(desk.text("check"))[1]
    assert_all_are_watched(panel, name, desk.etcd)


def test_a_restored_member_is_joined_by_two_at_new_addresses(panel, name, desk):
    etcd, kept = desk.etcd, desk.etcd.members[0]
    (snapshot,) = panel.get(f"/clusters/{name}/snapshots/")["results"]
    query = f"member={kept.name}&data_dir={kept.folder}/data"
    found = panel.get(f"/snapshots/{snapshot['id']}/restore-commands/?{query}")
    desk.follow(found["steps"])
    file = kept.folder / f"etcd-snapshot-{snapshot['id'][:8]}.db"
    panel.manage("snapshot", "download", snapshot["id"], str(file))
    desk.run("prepare", kept)
    kill(*etcd.members)
    desk.run("switch", kept)
    kept.start()
    desk.succeed(desk.steps["verify"][0]["text"], ETCD_PROMPT)
    await_verdict(panel, name, code="other_id")
    desk.succeed(desk.text("accept"))
    page = await_verdict(panel, name, state="degraded", code="fewer_voters")
    assert (page["size"], page["missing_voters"]) == (1, 2)
    desk.succeed(desk.text("setup"), ETCD_PROMPT)
    for number in (1, 2):
        desk.join_elsewhere(number)
        desk.insist(desk.text(f"promote-{number}"))
    desk.succeed(desk.text("connection"), PANEL_PROMPT)
    assert_all_are_watched(panel, name, etcd)
