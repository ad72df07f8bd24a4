"""Changes during and after a cut-over that the list of late writes does not have."""

import re

import pytest

from clusters.actions.external.migrated_source import warn_of_uncopied_writes
from clusters.actions.migration.requests import rehearse_migration
from clusters.core.errors import SpecError
from clusters.engine import wiring
from clusters.engine.health import full_check
from clusters.engine.migration import comparison
from clusters.etcd import late_writes
from clusters.etcd.compat import etcdrpc
from clusters.models import Operation
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.keyspace import key_restore
from tests.engine.migration import cut_overs
from tests.management import conftest as commands
from tests.support import dependencies
from tests.support.health.member_logs import running_worker

pytestmark = pytest.mark.real

process_host, move = backups.process_host, cut_overs.move
broker, manage = key_restore.broker, commands.manage
DONE = ("succeeded", "")


def list_last_warnings():
    """Return the codes that refuse to end the migration until they are accepted."""
    try:
        warn_of_uncopied_writes(ACTOR, "old", ())
    except SpecError as error:
        codes = [one.code for one in error.problems]
        warn_of_uncopied_writes(ACTOR, "old", codes)
        return codes
    return []


def call_auth(move, cluster, method, **fields):
    with move.session(cluster) as session:
        session.call(
            "Auth", method, getattr(etcdrpc, f"Auth{method}Request")(**fields), 30
        )


@pytest.mark.parametrize("line", ["3.4", "3.6"])
def test_a_changed_password_is_noticed_during_and_after_the_copy(move, broker, line):
    def change_password():
        call_auth(move, "old", "UserChangePassword", name="app", password="other")

    move.start_source(line=line)
    move.etcd.etcdctl("user", "add", "app:secret")
    move.etcd.enable_auth()
    move.connect()
    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE
    move.at("recheck_source.before_intent", change_password)
    assert move.cut_over() == ("failed", "source_changing")
    assert move.retry() == DONE
    with running_worker(broker):
        assert list_last_warnings() == []
        change_password()
        assert list_last_warnings() == ["late_users_uncopied"]


@pytest.mark.parametrize("has_user", [False, True])
def test_etcd_3_4_is_migrated_without_room_for_a_second_copy(
    move, broker, monkeypatch, has_user
):
    monkeypatch.setattr(comparison, "DISK_NEEDED", 2**62)
    move.start_source(line="3.4")
    if has_user:
        move.etcd.etcdctl("user", "add", "app:secret")
        move.etcd.enable_auth()
    move.connect()
    assert move.cut_over() == DONE
    with running_worker(broker):
        assert list_last_warnings() == ["late_users_uncopied"] * has_user


def test_a_new_role_on_a_target_with_etcd_3_4_is_no_difference_of_the_copy(
    move, settings, process_host
):
    settings.PANEL_ETCD_DIRS = [*settings.PANEL_ETCD_DIRS, dependencies.etcd_dir("3.4")]
    wiring._driver.cache_clear()
    full_check.observe_host(process_host)
    move.start_source(line="3.4")
    move.connect(version="3.4", accept=("release_data_loss",))
    move.at(
        "prove_copy.before_intent",
        lambda: call_auth(move, "shop", "RoleAdd", name="new"),
    )
    assert move.cut_over() == ("failed", "users_changed")


def test_the_advice_finds_and_copies_the_writes_that_are_not_listed(
    move, broker, manage, monkeypatch
):
    def compare(*words):
        found = manage("compare_snapshot", *words, "--json").json()
        return {one["key"]: one["state"] for one in found["keys"]}

    def run(*words):
        assert (done := manage(*words)).code == 0, done.err
        assert move.run(Operation.objects.first()) == DONE

    monkeypatch.setattr(late_writes, "MAX_LATE_WRITES", 0)
    move.start_source()
    move.client.put("/app/gone", "1")
    move.connect()
    assert move.cut_over() == DONE
    move.client.delete("/app/gone")
    for key in ("/app/config", "/app/new"):
        move.client.put(key, "late")
    with running_worker(broker):
        advice = manage("copy_late_writes", "shop").out
        assert compare(*re.search(r"\w{8} --cluster old", advice)[0].split()) == {
            "/app/config": "changed",
            "/app/gone": "missing",
            "/app/new": "added",
        }
        run("snapshot_cluster", "old")
        run(
            "restore_keys",
            "old",
            "--cluster=shop",
            "--prefix=/app/",
            "--changed",
            "--accept=keys_of_other_cluster",
        )
        assert compare("old", "--cluster=shop") == {"/app/gone": "added"}
