"""A panel is restored into a new home while its members run from the old one."""

import os
import re
import shutil
import subprocess
from contextlib import suppress

import psutil
import pytest
from django.contrib.auth.models import User
from django.core.management import call_command

from clusters import actions, queries
from clusters.actions.backups.panel import backup_panel, restore_panel
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.actions.takeover import take_over
from clusters.core.observed import MemberReport
from clusters.core.request import ClusterRequest
from clusters.disk import read_json
from clusters.engine import wiring
from clusters.engine.health import full_check
from clusters.engine.steps import left_running
from clusters.models import Cluster, Operation
from etcdpanel.home import ROOT
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.support.backups.panel_archives import (
    PASSPHRASE,
    passphrase_file,  # noqa: F401 (a fixture)
    use_home,
)
from tests.support.ports import free_ports

process_host = backups.process_host

pytestmark = [pytest.mark.usefixtures("passphrase_file"), pytest.mark.real]


@pytest.fixture
def member(process_host, finish, tmp_path):
    """Yield the process of the only member of `a`."""
    client, peer = free_ports(2)
    request = ClusterRequest(
        name="a", size=1, hosts=("local",), client_ports=(client,), peer_ports=(peer,)
    )
    assert finish(actions.create_cluster(ACTOR, request)).state == "succeeded"
    (record,) = tmp_path.glob("**/instances/a-etcd1/pid.json")
    process = psutil.Process(read_json(record)["pid"])
    yield process
    with suppress(psutil.NoSuchProcess):
        process.kill()


@pytest.fixture
def old_hosts(member, settings):
    return settings.PANEL_HOME / "hosts"


@pytest.fixture
def restore(old_hosts, settings, tmp_path):
    """Yield a function that replaces the panel with its archive, in a new home."""

    def replace_panel(*, copies_hosts=False):
        backup_panel(ACTOR, tmp_path / "archive", PASSPHRASE)
        call_command("flush", interactive=False)
        use_home(settings, tmp_path / "new", key="the new home's key")
        wiring._driver.cache_clear()
        restore_panel(
            ACTOR, "archive", [(tmp_path / "archive").read_bytes()], PASSPHRASE
        )
        if copies_hosts:
            shutil.copytree(old_hosts, tmp_path / "new/hosts")

    yield replace_panel
    take_over(ACTOR)  # so that the cluster can be deleted


def observe_member():
    full_check.observe_cluster(Cluster.objects.get())
    (row,) = queries.cluster_page("a").members
    return row


@pytest.mark.parametrize("copies_hosts", [False, True])
def test_a_member_in_the_old_home_has_not_lost_its_data(restore, copies_hosts):
    restore(copies_hosts=copies_hosts)
    row = observe_member()
    assert (row.status, row.cause) == ("started", "other_home")
    assert "another home" in row.why
    assert "copy hosts/" in row.advice


def test_a_renamed_old_home_still_has_the_data(restore, old_hosts):
    restore()
    old_hosts.rename(old_hosts.with_name("renamed"))
    assert observe_member().cause == "other_home"


def test_a_member_without_a_visible_process_is_in_another_home(restore, monkeypatch):
    restore()
    monkeypatch.setattr(psutil, "process_iter", lambda *_: ())
    assert observe_member().cause == "other_home"


@pytest.mark.parametrize(
    ("is_restored", "folder", "cause"),
    [
        (False, "local/volumes", "data_removed"),
        (False, "local", "member_lost"),
        (True, "local/volumes", "member_lost"),
        (True, "local", "member_lost"),
    ],
)
def test_data_deleted_under_a_running_member_is_reported(
    restore, old_hosts, is_restored, folder, cause
):
    if is_restored:
        restore()
    shutil.rmtree(old_hosts / folder)
    assert observe_member().cause == cause


@pytest.fixture
def delete_cluster(finish):
    def run():
        take_over(ACTOR)
        done = finish(actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=False))
        assert done.state == "succeeded", done
        return done.explanation

    return run


@pytest.mark.parametrize("copies_hosts", [False, True])
@pytest.mark.parametrize("is_frozen", [False, True])
def test_a_delete_names_the_members_that_it_left_running(
    restore, member, old_hosts, delete_cluster, copies_hosts, is_frozen
):
    restore(copies_hosts=copies_hosts)
    if is_frozen:
        member.suspend()
    result = delete_cluster()
    assert result.startswith("a was deleted. These members still run: etcd1 (")
    assert f"pid {member.pid}, {old_hosts}/local/volumes/a-etcd1-data" in result
    assert member.is_running()
    assert member.status() != psutil.STATUS_ZOMBIE
    assert list(old_hosts.glob("local/volumes/a-etcd1-data/data/member/wal/*.wal"))


def test_a_delete_warns_of_them_and_does_not_show_them_as_stopped(
    restore, finish, client
):
    restore()
    take_over(ACTOR)
    observe_member()
    (warning,) = preview_delete_problems(ACTOR, "a")
    assert (warning.code, warning.is_advisory) == ("other_home", True)
    client.force_login(User.objects.create_superuser("ann"))
    client.post("/clusters/a/delete/", {"confirm": "a", "accept": "other_home"})
    done = finish(Operation.objects.get(kind="delete"))
    (row,) = queries.operation_progress(done.id).membership
    assert row.milestones == {"stopped": "failed", "data_removed": "failed"}


def test_the_guides_commands_move_the_members(restore, old_hosts, settings):
    guide = (ROOT / "docs/guides/panel-backup.md").read_text(encoding="utf-8")
    (commands,) = re.findall(r"(?s)```sh\n(kill .*?)```", guide)
    restore()
    homes = {"OLD_HOME": str(old_hosts.parent), "NEW_HOME": str(settings.PANEL_HOME)}
    subprocess.run(
        ["sh", "-e"], input=commands.encode(), env=os.environ | homes, check=True
    )

    assert observe_member().cause != "other_home"
    assert queries.cluster_page("a").next_act.words == "Take over with this panel"
    take_over(ACTOR)
    assert queries.cluster_page("a").next_act.words.startswith("Wait: the panel starts")


def test_a_delete_names_a_member_that_only_answers(
    restore, delete_cluster, monkeypatch
):
    restore()
    monkeypatch.setattr(psutil, "process_iter", lambda *_: ())
    assert "These members still run: etcd1 (127.0.0.1:" in delete_cluster()


def test_a_delete_does_not_name_an_etcd_that_answers_without_an_id(
    member, delete_cluster, monkeypatch
):
    report = MemberReport(endpoint="127.0.0.1:1", reachable=True)
    monkeypatch.setattr(left_running, "probe_members", lambda *_: {"etcd1": report})
    assert delete_cluster() == "a was deleted."


def test_a_delete_does_not_name_another_panels_process(
    restore, member, old_hosts, delete_cluster
):
    restore()
    member.suspend()
    (old_hosts / "local/volumes/a-etcd1-data/volume.json").write_text('{"labels": {}}')
    assert delete_cluster() == "a was deleted."


def test_a_delete_in_the_members_home_leaves_nothing_to_name(member, delete_cluster):
    assert delete_cluster() == "a was deleted."
