"""A running panel's repair commands bring real members back to a healthy cluster."""

import shlex

import pytest

from tests.scenarios.external.round_trip import (
    READ_ALL,
    connect,
    first_verified_snapshot,
    keys_of,
)
from tests.support.external.external_etcd import running_etcd
from tests.support.external.external_repair import Operator, kill, start, wipe
from tests.up.panels import until


def have_all_started(page):
    """With authentication on, the status of a running learner can be unknown."""
    return all(member["status"] in {"started", "unknown"} for member in page["members"])


class PanelOperator(Operator):
    """Gets the steps from a panel, and runs those that are for the panel."""

    def __init__(self, panel, name, etcd, folder):
        super().__init__(etcd, folder)
        self.panel, self.name = panel, name
        connect(panel, name, etcd.body)
        first_verified_snapshot(panel, name)

    def await_step(self, words):
        return self.panel.await_check(
            self.name, lambda page: (page["next_act"] or {}).get("words") == words
        )

    def show(self, incident):
        found = self.panel.get(f"/clusters/{self.name}/repair-commands/")
        assert found["incident"] == incident
        self.follow(found["steps"])
        return found

    def manage(self, step):
        """Run the step's command of the panel on the operator's machine."""
        (script,) = self.steps[step]
        _, *arguments = shlex.split(script["text"])
        paths = (f"{self.desk}/{a}" if a.endswith(".db") else a for a in arguments)
        return self.panel.manage(*paths)

    def rejoin(self, member):
        """Ask the panel again before the promotion, as after an interruption."""
        verdict = self.await_step("Add the missing members")["verdict"]
        assert verdict["commands"] == [f"etcdpanel cluster repair-commands {self.name}"]
        self.show("not_joined")
        assert self.add(1) is member
        self.panel.await_check(self.name, have_all_started)
        self.show("not_joined")
        self.repeat("promote")

    def restore_newest(self, *members):
        self.save(*members)
        self.manage("backup")
        self.compare()
        self.restore()

    def finish(self, keys):
        self.await_step("Accept the new cluster ID")
        self.manage("accept")
        for member in self.etcd.members[1:]:
            self.rejoin(member)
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
    with running_etcd(tmp_path / "members", 3) as etcd:
        if auth:
            etcd.enable_auth()
        operator = PanelOperator(panel, name, etcd, tmp_path)
        wipe(etcd.members[2])
        operator.await_step("Bring back node-3")
        operator.show("member_down")
        operator.repeat("remove")
        operator.rejoin(etcd.members[2])
        etcd.etcdctl("put", "after-the-backup", "1")
        keys = keys_of(etcd.etcdctl(*READ_ALL))
        assert operator.await_step(None)["serving"] == 3

        wipe(*etcd.members[1:])
        operator.await_step("Bring back the quorum")
        operator.show("no_quorum")
        if not auth:
            operator.manage("panel-snapshot")
            assert "It has revision 2." in str(operator.show("no_quorum")["steps"])
        operator.restore_newest(etcd.members[0])
        operator.finish(keys)


def test_the_change_log_is_restored_if_no_member_survives(panel, name, tmp_path):
    with running_etcd(tmp_path / "members", 3) as etcd:
        operator = PanelOperator(panel, name, etcd, tmp_path)
        panel.manage("schedule_snapshots", name, "--continuous")
        window = f"/clusters/{name}/restore-window/"
        until(lambda: panel.get(window)["ranges"])
        etcd.etcdctl("put", "only-in-the-log", "1")
        keys = keys_of(etcd.etcdctl(*READ_ALL))
        until(lambda: panel.get(window)["ranges"][-1]["last_revision"] == 2)

        wipe(*etcd.members)
        operator.await_step("Bring back the members")
        operator.show("no_answer")
        operator.manage("panel-log")
        operator.show("no_answer")
        (etcd.members[0].folder / "data/member").mkdir()
        operator.restore_newest()
        operator.finish(keys)
        until(lambda: panel.get(window)["ranges"][-1]["last_revision"] > 10**9)


def test_old_members_that_return_after_a_restore_are_saved(panel, name, tmp_path):
    with running_etcd(tmp_path / "members", 3) as etcd:
        etcd.etcdctl("put", "key", "1")
        operator = PanelOperator(panel, name, etcd, tmp_path)
        restored, *old = etcd.members
        kill(*old)
        operator.await_step("Bring back the quorum")
        operator.show("no_quorum")
        operator.restore_newest(restored)
        start(etcd, *old).etcdctl("put", "key", "2")
        operator.await_step("Decide which cluster to keep")
        operator.show("two_clusters")
        operator.save()
        assert len(operator.compare(restored.name)["gives_up"]) == len(old)
        kill(*old)
        operator.await_step("Accept the new cluster ID")
