"""A running panel's repair commands bring real members back to a healthy cluster."""

import json
import os
import shlex
import shutil
import subprocess

import pytest

from tests import dependencies
from tests.external_etcd import ROOT_PASSWORD, running_etcd
from tests.scenarios.external.round_trip import (
    READ_ALL,
    connect,
    first_verified_snapshot,
    keys_of,
)
from tests.up.panels import until


def have_all_started(page):
    """With authentication on, the status of a running learner can be unknown."""
    return all(member["status"] in {"started", "unknown"} for member in page["members"])


class Operator:
    """Runs the printed scripts, and stops and starts etcd where they say so."""

    def __init__(self, panel, name, etcd, folder):
        self.panel, self.name, self.etcd, self.folder = panel, name, etcd, folder
        self.members = {member.name: member for member in etcd.members}
        self.variables = {
            "PATH": f"{dependencies.etcd_dir(etcd.line)}{os.pathsep}{os.defpath}",
            **({"ETCDCTL_USER": f"root:{ROOT_PASSWORD}"} if etcd.login else {}),
        }
        for member in etcd.members:
            (folder / member.name).symlink_to(member.folder)
        connect(panel, name, etcd.body)
        first_verified_snapshot(panel, name)

    def destroy(self, *names):
        for name in names:
            self.members[name].kill()
        for name in names:
            shutil.rmtree(self.members[name].folder / "data" / "member")

    def await_step(self, words):
        return self.panel.await_check(
            self.name, lambda page: (page["next_act"] or {}).get("words") == words
        )

    def show(self, incident):
        path = f"/clusters/{self.name}/repair-commands/"
        self.found = self.panel.get(f"{path}?data_dir={self.folder}/%7Bname%7D/data")
        assert self.found["incident"] == incident

    def run(self, name, *flags, on=None):
        (step,) = (one for one in self.found["steps"] if one["name"] == name)
        (script,) = (one for one in step["scripts"] if on in {None, one["member"]})
        if not script["member"]:
            return self.panel.manage(*shlex.split(script["text"])[1:], *flags)
        done = subprocess.run(
            ["sh"],
            input=script["text"],
            cwd=self.folder,
            env=self.variables,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def join(self, name):
        """Ask the panel again before each step, as after an interruption."""
        earlier = []
        for step in ("add-1", "add-1", "promote"):
            notes = self.await_step(None)["verdict"]["notes"]
            command = f"etcdpanel cluster repair-commands {self.name}"
            assert [command] in [note["commands"] for note in notes]
            self.show("not_joined")
            printed = self.run(step, on=name).split()
            flags = [word for word in printed if word.startswith("--initial-cluster")]
            if flags and earlier:
                assert flags == earlier
                self.members[name].flags += flags
                self.members[name].start()
                self.panel.await_check(self.name, have_all_started)
            earlier = flags

    def finish(self, keys):
        self.members["node-1"].start()
        self.run("verify", on="node-1")
        self.await_step("Accept the new cluster ID")
        self.run("accept")
        self.join("node-2")
        self.join("node-3")
        page = self.await_step(None)
        assert (page["verdict"]["state"], page["serving"]) == ("healthy", 3)
        assert keys_of(self.etcd.etcdctl(*READ_ALL)) == keys
        self.show("")
        operations = self.panel.get(f"/operations/?cluster={self.name}")["results"]
        assert not [one for one in operations if one["state"] in {"failed", "rejected"}]
        self.panel.manage("snapshot", "save", self.name, "--wait")
        newest = self.panel.get(f"/clusters/{self.name}/snapshots/")["results"][0]
        assert newest["revision"] > 10**9


@pytest.mark.parametrize("auth", [False, True])
def test_one_member_and_then_two_are_destroyed(panel, name, tmp_path, auth):
    with running_etcd(tmp_path / "etcd", 3) as etcd:
        if auth:
            etcd.enable_auth()
        operator = Operator(panel, name, etcd, tmp_path)
        operator.destroy("node-3")
        operator.await_step("Bring back node-3")
        operator.show("member_down")
        operator.run("remove")
        operator.join("node-3")
        etcd.etcdctl("put", "after-the-backup", "1")
        keys = keys_of(etcd.etcdctl(*READ_ALL))
        assert operator.await_step(None)["serving"] == 3

        operator.destroy("node-2", "node-3")
        operator.await_step("Bring back the quorum")
        operator.show("no_quorum")
        if not auth:
            operator.run("panel-snapshot")
            operator.show("no_quorum")
            assert "It has revision 2." in str(operator.found["steps"])
        operator.run("save", on="node-1")
        etcd.members[0].kill()
        for step in ("stop", "compare", "restore"):
            operator.run(step, on="node-1")
        operator.finish(keys)


def test_the_change_log_is_restored_if_no_member_survives(panel, name, tmp_path):
    with running_etcd(tmp_path / "etcd", 3) as etcd:
        operator = Operator(panel, name, etcd, tmp_path)
        panel.manage("schedule_snapshots", name, "--continuous")
        window = f"/clusters/{name}/restore-window/"
        until(lambda: panel.get(window)["ranges"])
        etcd.etcdctl("put", "only-in-the-log", "1")
        keys = keys_of(etcd.etcdctl(*READ_ALL))
        until(lambda: panel.get(window)["ranges"][-1]["last_revision"] == 2)

        operator.destroy(*operator.members)
        operator.await_step("Bring back the members")
        operator.show("no_answer")
        operator.run("panel-log")
        operator.show("no_answer")
        operator.found = json.loads(operator.run("backup", "--json"))
        snapshot = operator.found["snapshot"]
        file = tmp_path / f"etcd-snapshot-{snapshot[:8]}.db"
        panel.manage("snapshot", "download", snapshot, str(file))
        (etcd.members[0].folder / "data" / "member").mkdir()
        for step in ("download", "prepare", "switch"):
            operator.run(step, on="node-1")
        operator.finish(keys)
        until(lambda: panel.get(window)["ranges"][-1]["last_revision"] > 10**9)


def test_old_members_that_return_after_a_restore_are_saved(panel, name, tmp_path):
    with running_etcd(tmp_path / "etcd", 3) as etcd:
        etcd.etcdctl("put", "key", "1")
        operator = Operator(panel, name, etcd, tmp_path)
        for member in etcd.members[1:]:
            member.kill()
        operator.await_step("Bring back the quorum")
        operator.show("no_quorum")
        operator.run("save", on="node-1")
        etcd.members[0].kill()
        for step in ("stop", "compare", "restore"):
            operator.run(step, on="node-1")
        for member in etcd.members:
            member.start()
        etcd.wait_healthy()
        operator.await_step("Decide which cluster to keep")
        operator.show("two_clusters")
        for member in etcd.members:
            operator.run("save", on=member.name)
        for member in etcd.members[1:]:
            member.kill()
        operator.await_step("Accept the new cluster ID")
