"""Each change says what clients must do, with the same lines in every interface."""

import re

import pytest

from clusters import actions, queries
from clusters.actions.tls.client_certificates import issue_certificate
from clusters.core.auth.state import AuthState
from clusters.engine import sweep
from clusters.models import AuthObservation, Operation, Snapshot
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.engine.members.test_across_machines import lose, observe
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.web.conftest import Visitor

LOG_IN = "must log in again"


@pytest.fixture
def run(manage):  # noqa: F811
    return manage


@pytest.fixture
def operator(host, django_user_model):
    return Visitor(django_user_model.objects.create_user("sam"))


@pytest.fixture
def spec(form):
    return form(size=5).to_spec()


@pytest.fixture
def locked(cluster, world):
    world.set_users("a-etcd1", {"root": "hunter2"})
    sweep.check_clusters()


@pytest.fixture
def spanning(form_on_machines):
    form_on_machines(5, 3)
    observe()


def get_notes(kind, **wanted):
    change = queries.member_change("a", ChangeRequest(kind=kind, **wanted))
    assert change.steps, change.problems
    return "\n".join(change.client_notes)


def post(client, path, body=None, query=""):
    url = f"/api/v1/clusters/a/{path}/{query}"
    return client.post(url, body or {}, content_type="application/json").json()


def test_a_shrink_has_the_same_lines_in_every_interface(
    spec, admin_client, operator, run, tmp_path
):
    plan = post(admin_client, "resize", {"size": 3}, "?dry_run=true")
    lines, leaving = plan["client_notes"], list(map(spec.member, plan["leaving"]))
    urls = [spec.published_client(member).url for member in leaving]
    (lost,) = (line for line in lines if line.startswith("Clients lose: "))
    assert set(lost.removeprefix("Clients lose: ").split(", ")) == set(urls)
    assert {*urls, f"http://a-{leaving[0].name}:2379"} <= set(plan["endpoints"]["lost"])
    assert lines[-1].startswith("Clients in containers lose: http://a-etcd")

    (tmp_path / "a.yaml").write_text("clusters:\n  - {name: a, size: 3}\n")
    page = operator.get("/clusters/a/resize/", size=3).root.id("client-notes")
    assert urls[0] in [code.text for code in page.all("code")]
    for text in (
        run("resize_cluster", "a", "3", "--dry-run").out,
        run("apply", str(tmp_path / "a.yaml"), "--dry-run").out,
        run("resize_cluster", "a", "3").out,
    ):
        assert [text.count(line) for line in lines] == [1] * len(lines), text
    logged = Operation.objects.get(kind="resize").events.filter(code="client_note")
    assert logged.count() == len(lines)


def test_a_response_and_its_repetition_have_the_notes(locked, admin_client, run):
    assert LOG_IN in run("restart_member", "a", "etcd1", "--dry-run", "--json").out
    for _ in range(2):
        answer = admin_client.post(
            "/api/v1/clusters/a/members/etcd1/restart/",
            content_type="application/json",
            headers={"Idempotency-Key": "once"},
        )
        (note,) = answer.json()["client_notes"]
        assert LOG_IN in note


@pytest.mark.parametrize(
    ("kind", "wanted", "is_noted"),
    [
        ("restart", {}, True),
        ("restart", {"member": "etcd2"}, True),
        ("configure", {"options": {"snapshot_count": 500}}, True),
        ("fix_space", {"options": {"quota_backend_bytes": "4GiB"}}, True),
        ("defragment", {}, False),
        ("resize", {"size": 5}, False),
    ],
)
def test_restarts_affect_clients_with_passwords(cluster, world, kind, wanted, is_noted):
    assert LOG_IN not in get_notes(kind, **wanted)
    world.set_users("a-etcd1", {"root": "hunter2"})
    sweep.check_clusters()
    assert (LOG_IN in get_notes(kind, **wanted)) == is_noted


def test_a_replacement_affects_clients_with_passwords(locked):
    (note,) = queries.preview_replacement("a", "etcd2").client_notes
    assert LOG_IN in note


def test_clients_with_certificates_need_not_log_in_again(form, world):
    cluster = form(tls=True)
    issue_certificate(ACTOR, "a", name="app")
    world.set_users("a-etcd1", {"root": "hunter2"})
    sweep.check_clusters()

    def notes_with(*users):
        state = AuthState(enabled=True, users=dict.fromkeys(users, ("root",)))
        known = {"state": state.as_json(), "seen_at": cluster.created_at}
        AuthObservation.objects.update_or_create(cluster=cluster, defaults=known)
        return get_notes("restart")

    assert not notes_with("root", "app")
    assert LOG_IN in notes_with("root", "app", "web")
    assert LOG_IN in notes_with("root")


def test_each_stage_of_a_rotation_says_to_restart_clients(form, finish):
    form(tls=True)
    assert "restart it" in get_notes("rotate_ca")
    assert "restart it" in get_notes("replace_ca")
    done = finish(actions.change_members(ACTOR, "a", ChangeRequest(kind="rotate_ca")))
    assert "Restart each client" in done.explanation
    sweep.check_clusters()
    assert "Restart each client" in get_notes("finish_rotation")
    assert "Restart each client" in get_notes("undo_rotation")


def test_members_that_join_or_stop_change_what_clients_can_use(cluster):
    notes = get_notes("resize", size=5)
    assert "The current ones keep working." in notes
    assert "Clients in containers gain: http://a-etcd4:2379, http://a-etcd5" in notes
    assert "Clients on the members' machine gain: http://127.0.0.1:" in notes
    assert "lose" not in notes
    assert "only the endpoint of etcd2" in get_notes("stop", member="etcd2")


def test_a_replacement_on_another_machine_names_both_endpoints(spanning):
    found = queries.preview_replacement("a", "etcd2", "m4")
    assert found.client_notes[1:] == (
        f"Clients lose: http://{found.old_endpoint}",
        f"Clients gain: http://{found.endpoint}",
    )


def test_a_restore_says_what_becomes_of_watches(cluster, finish, admin_client, run):
    finish(actions.take_snapshot(ACTOR, "a"))
    snapshot = str(Snapshot.objects.get().pk)
    dry_run = ("restore_cluster", snapshot, "--in-place", "--dry-run")
    assert "must read their keys again" in run(*dry_run).out
    assert "Restart every client" in run(*dry_run, "--keep-revision").out
    page = admin_client.get(f"/snapshots/{snapshot}/restore/")
    assert b"must read their keys again" in page.content
    answer = admin_client.post(
        f"/api/v1/snapshots/{snapshot}/restore/",
        {"in_place": True, "confirm": "a", "accept": ["empties_cluster"]},
        content_type="application/json",
    )
    assert answer.json()["client_notes"] == ["Clients must read their keys again."]


def test_a_file_with_several_changes_lists_only_certain_endpoints(
    cluster, run, tmp_path
):
    (tmp_path / "a.yaml").write_text("clusters:\n  - {name: a, size: 5, tls: true}\n")
    text = run("apply", str(tmp_path / "a.yaml"), "--dry-run").out
    assert "http://a-etcd5:2379" in text
    assert "The endpoints then change again." in text
    assert "https://" not in text


def test_a_recovery_names_the_endpoints_of_the_members_that_move(
    spanning, world, admin_client, run
):
    lose(world, "m2", "m3")
    lines = post(admin_client, "recover", query="?dry_run=true")["client_notes"]
    lost, gained = (re.findall(r"//([\d.]+):", line) for line in lines[-2:])
    assert (lost, gained) == (["10.0.0.2", "10.0.0.3"], ["10.0.0.4", "10.0.0.5"])
    assert "\n".join(lines) in run("recover_cluster", "a", "--dry-run").out
    assert b"Clients lose: <code>" in admin_client.get("/clusters/a/recover/").content
    body = {"confirm": "a", "accept": ["superseded_may_serve", "empties_cluster"]}
    assert post(admin_client, "recover", body)["client_notes"] == lines
