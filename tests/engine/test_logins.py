"""The panel's own login to a cluster that wants one: tried, kept and used."""

import json
from datetime import timedelta

import pytest
from django.core.management import call_command
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.actions import logins as desk
from clusters.core.errors import NotFoundError, SpecError
from clusters.core.login import EtcdLogin
from clusters.engine import logins, sweep
from clusters.models import Cluster, LoginTrial, Snapshot
from clusters.models.cluster_login import encrypt_login
from clusters.tasks import reconcile
from tests.engine.conftest import ASKER

USERS = {"root": "hunter2"}


@pytest.fixture(autouse=True)
def place(settings, tmp_path, monkeypatch):
    """A home of its own, and a worker that hears the bell at once."""
    settings.PANEL_HOME = tmp_path
    monkeypatch.setattr(desk, "enqueue_credentials_test", logins.run_credential_test)
    return tmp_path / "snapshots"


@pytest.fixture
def locked(cluster, world):
    world.set_users("a-etcd1", USERS)
    return cluster


def set_login(password="hunter2", **given):
    actions.set_login(ASKER, "a", user="root", password=password, **given)


def refusal(**given):
    with pytest.raises(SpecError) as refused:
        set_login(**given)
    assert not LoginTrial.objects.exists()
    (problem,) = refused.value.problems
    return problem


def note():
    sweep.check_clusters()
    page = queries.cluster_page("a")
    assert page.verdict.state == "healthy"
    (found,) = page.verdict.notes
    return found


def test_without_a_login_there_is_no_snapshot_and_a_way_out(locked, finish):
    assert note().code == "auth_on"
    done = finish(actions.take_snapshot(ASKER, "a"))
    assert (done.state, done.code) == ("failed", "login_needed")
    assert "etcdpanel set-credentials" in done.advice


def test_with_one_snapshots_are_taken_and_proven(locked, finish, place):
    set_login()
    assert (note().code, queries.cluster_credentials("a").user) == ("logged_in", "root")
    assert queries.cluster_page("a").verdict.wants_login
    assert finish(actions.take_snapshot(ASKER, "a")).state == "succeeded"
    card = next(place.rglob("*.json")).read_text()
    assert json.loads(card)["authentication"] is True
    assert "hunter2" not in card
    row = Snapshot.objects.get()
    assert finish(actions.verify_snapshot(ASKER, row.pk)).state == "succeeded"


def test_a_wrong_password_changes_nothing(locked):
    set_login()
    before = Cluster.objects.get().sealed_login
    problem = refusal(password="wrong")
    assert (problem.field, problem.code) == ("password", "login_refused")
    assert not problem.can_accept
    assert Cluster.objects.get().sealed_login == before


def test_a_cluster_that_wants_none_gets_none(cluster):
    problem = refusal()
    assert (problem.field, problem.code) == ("user", "login_not_wanted")
    assert not Cluster.objects.get().sealed_login


def test_what_nobody_can_try_is_kept_only_when_that_is_accepted(locked, world):
    """For a recovery, which needs the login when no member takes one any more."""
    for name in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{name}")
    problem = refusal()
    assert (problem.field, problem.code) == ("password", "login_untested")
    assert "No member of a answers." in str(problem.text)
    assert not Cluster.objects.get().sealed_login
    set_login(accept=["login_untested"])
    assert queries.cluster_credentials("a").user == "root"


def test_without_a_worker_nothing_is_kept(locked, monkeypatch):
    monkeypatch.setattr(desk, "enqueue_credentials_test", lambda _: None)
    monkeypatch.setattr(desk, "MAX_WAIT_SECONDS", 0.1)
    assert "No worker" in str(refusal().text)


def test_a_lost_message_is_found_by_the_sweep(locked):
    trial = LoginTrial.objects.create(
        cluster=locked,
        sealed_login=encrypt_login(EtcdLogin(user="root", password="hunter2")),
    )
    assert logins.get_pending_credential_tests() == []
    LoginTrial.objects.update(created_at=Now() - timedelta(seconds=5))
    assert logins.get_pending_credential_tests() == [trial.pk]
    reconcile(lambda: False)
    assert queries.cluster_credentials("a").user == "root"
    LoginTrial.objects.update(created_at=Now() - timedelta(hours=1), state="asked")
    assert logins.get_pending_credential_tests() == []
    assert not LoginTrial.objects.exists(), "nobody waits for it any more"


@pytest.mark.parametrize(
    ("given", "field"),
    [({"password": ""}, "password"), ({"password": "x" * 1001}, "password")],
)
def test_what_is_no_login_is_not_tried(cluster, given, field):
    assert refusal(**given).field == field


def test_a_cluster_that_is_not_there(db):
    with pytest.raises(NotFoundError):
        set_login()


def test_it_is_forgotten(locked):
    set_login()
    actions.forget_login(ASKER, "a")
    assert queries.cluster_credentials("a") == queries.CredentialsView()
    assert note().code == "auth_on"


def test_another_password_makes_no_cluster_ill(locked, world):
    set_login()
    world.set_users("a-etcd1", {"root": "changed"})
    found = note()
    assert found.code == "auth_on"
    assert "rejects the panel's credentials" in found.what
    assert "Set the current etcd credentials" in found.do


def test_a_lost_key_is_told_and_stops_nothing_else(locked, finish, settings):
    set_login()
    settings.SECRET_KEY = "another key, long enough to be one" * 2
    assert "secret key has changed" in note().what
    assert "secret key has changed" in queries.cluster_credentials("a").reason
    done = finish(actions.take_snapshot(ASKER, "a"))
    assert (done.state, done.code) == ("failed", "secret_key_lost")
    set_login()
    assert note().code == "logged_in"


def test_a_new_cluster_from_a_snapshot_has_its_users_and_the_same_login(locked, finish):
    set_login()
    finish(actions.take_snapshot(ASKER, "a"))
    row = Snapshot.objects.get()
    assert finish(actions.restore_as_new(ASKER, row.pk, "b")).state == "succeeded"
    assert queries.cluster_credentials("b").user == "root"
    sweep.check_clusters()
    assert [n.code for n in queries.cluster_page("b").verdict.notes] == ["logged_in"]


def test_a_majority_that_is_gone_is_recovered_with_the_login(locked, world, finish):
    set_login()
    for name in ("etcd1", "etcd2"):
        world.remove(f"a-{name}")
        world.remove(f"a-{name}-data")
    sweep.check_clusters()
    done = finish(actions.recover_cluster(ASKER, "a", confirm="a"))
    assert done.state == "succeeded", done
    assert note().code == "logged_in"


def test_the_password_is_nowhere_in_the_database(locked, finish, capsys):
    set_login()
    finish(actions.take_snapshot(ASKER, "a"))
    call_command("dumpdata", "clusters")
    assert "hunter2" not in capsys.readouterr().out
