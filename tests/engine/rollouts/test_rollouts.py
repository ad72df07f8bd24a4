"""`apply` and the upgrade of many clusters, against the fake driver."""

import json
from datetime import timedelta
from io import StringIO

import jsonschema
import pytest
import yaml
from django.core.management import call_command
from django.utils import timezone

from clusters import actions
from clusters.actions.automatic_maintenance import WindowRequest, set_default_window
from clusters.actions.rollouts import requests, runner
from clusters.core.errors import ConflictError, NotFoundError, PanelError, SpecError
from clusters.core.rollouts.fields import build_schema
from clusters.core.rollouts.file import read_definitions
from clusters.engine.health import full_check
from clusters.models import Cluster, Host, Operation, Rollout, RolloutTurn
from clusters.queries.exports import export_cluster
from clusters.queries.rollouts.views import rollout_view
from tests.alert_evaluation import Evaluations
from tests.engine.conftest import ACTOR
from tests.engine.move_helpers import add_targets, get_layout
from tests.limited_tokens import token_actor

OLD = "3.5.36"


def file_of(*clusters):
    return json.dumps({"clusters": clusters}).encode()


@pytest.fixture
def run(host, finish):
    """Return a function that advances a rollout until it ends or waits."""

    def advance(plan):
        while True:
            for cluster in Cluster.objects.all():
                full_check.observe_cluster(cluster)
            runner.advance_rollouts()
            if not (active := Operation.objects.filter(finished_at=None).first()):
                return rollout_view(plan.rollout)
            finish(active)

    return advance


@pytest.fixture
def fleet(arrange, create, finish):
    """Return a function that replaces all rows; create users only after calling it."""

    def build(names, **wanted):
        def make():
            for name in names:
                assert finish(create(name, version=OLD, **wanted)).state == "succeeded"

        arrange(f"fleet {names} {wanted}", make)
        for name in names:
            full_check.observe_cluster(Cluster.objects.get(name=name))

    return build


def upgrade(names, **wanted):
    request = requests.UpgradeRequest(
        clusters=list(names), **{"observe_seconds": 0} | wanted
    )
    return requests.upgrade_clusters(ACTOR, request)


def versions():
    return [cluster.version[:3] for cluster in Cluster.objects.all()]


def test_a_file_creates_and_changes_clusters_and_then_finds_no_difference(run):
    first = {"name": "a", "version": "3.5", "snapshots": {"hours": "2h"}, "size": 1}
    second = {"name": "b", "size": 1, "auto_defragment": True}
    assert run(requests.apply_file(ACTOR, file_of(first, second))).state == "succeeded"
    edit = first | {
        "size": 3,
        "version": "3.6",
        "options": {"log-level": "WARN"},
        "tls": True,
    }
    with pytest.raises(SpecError):
        requests.apply_file(ACTOR, file_of(edit, second))
    plan = requests.apply_file(ACTOR, file_of(edit, second), ["breaks_quorum"])
    ((kinds, notes),) = [([c.kind for c in p.changes], p.notes) for p in plan.clusters]
    assert (kinds, bool(notes)) == (
        ["configure", "upgrade", "resize", "enable_tls"],
        True,
    )
    assert run(plan).state == "succeeded"
    cluster = Cluster.objects.get(name="a")
    assert (cluster.size, cluster.options, cluster.snapshot_schedule.hours) == (
        3,
        {"log_level": "warn"},
        2,
    )
    count = Operation.objects.count()
    exports = [export_cluster(name, "definition").text.encode() for name in "ab"]
    jsonschema.validate(yaml.safe_load(exports[0]), build_schema())
    for content in (file_of(edit, second), *exports):
        again = requests.apply_file(ACTOR, content)
        assert (again.clusters, again.rollout) == ((), None)
    assert Operation.objects.count() == count


def test_what_no_operation_can_do_is_refused_before_anything_starts(fleet):
    fleet("a", tls=True)
    for wanted, field in (
        ({"tls": False}, "tls"),
        ({"version": "3.4"}, "version"),
        ({"size": 1}, "size"),
        ({"bootstrap": "dns_srv"}, "bootstrap"),
        ({"client_ports": [1, 2, 3]}, "client_ports"),
        ({"snapshots": {"hours": 9999}}, "hours"),
        ({"memory": "lots"}, "memory"),
        ({"version": "3"}, "version"),
    ):
        with pytest.raises(SpecError) as refusal:
            requests.apply_file(ACTOR, file_of({"name": "new"}, {"name": "a"} | wanted))
        assert f"a.{field}" in {each.field for each in refusal.value.problems}
    assert not Rollout.objects.exists()


def test_hosts_and_size_converge_together(fleet, run, world):
    fleet("a", size=1)
    add_targets(world, 4)
    Host.objects.filter(name__in=["m1", "m4"]).update(zone="east")
    accept = ["no_tls", "shrinks", "lowers_tolerance"]
    for size, hosts, used in (
        (3, ["world", "m1", "m2"], 3),
        (5, ["world", "m1", "m2", "m3", "m4"], 5),
        (3, ["m1", "m4", "m2"], 3),
    ):
        content = file_of({"name": "a", "size": size, "hosts": hosts})
        done = run(requests.apply_file(ACTOR, content, accept))
        assert (done.state, done.message) == ("succeeded", "")
        assert len(set(get_layout().values()) & set(hosts)) == used
        assert requests.preview_apply(ACTOR, content).unchanged == 1


def test_a_schedule_that_is_off_converges_and_a_failed_create_does_not(fleet, run):
    fleet("a")
    content = file_of({"name": "a", "snapshots": {"hours": None, "daily": 3}})
    actions.change_schedule(ACTOR, "a", {"hours": 5})
    assert run(requests.apply_file(ACTOR, content)).state == "succeeded"
    assert requests.preview_apply(ACTOR, content).unchanged == 1
    Cluster.objects.update(etcd_id="")
    Operation.objects.update(state="failed")
    (problem,) = requests.preview_apply(ACTOR, content).problems
    assert problem.code == "cluster_unfinished"


def test_a_change_by_someone_else_between_two_operations_stops_it(fleet, run):
    fleet("a")
    plan = upgrade("a", in_window=True)
    runner.advance_rollouts()
    hour = timezone.now().hour
    set_default_window(
        ACTOR, WindowRequest(start=f"{(hour + 2) % 24}", end=f"{(hour + 3) % 24}")
    )
    assert (run(plan).state, versions()) == ("running", ["3.6"])
    actions.change_schedule(ACTOR, "a", {"hours": 5})
    assert "changed it since" in run(plan).message


def test_a_file_is_read_as_people_write_it():
    text = (
        "x-base: &base {version: 3.10, tls: yes}\nclusters:\n- <<: *base\n  name: a\n"
    )
    expected = [{"version": "3.10", "tls": True, "name": "a"}]
    assert read_definitions(text.replace("\n", "\r\n").encode("utf-16")) == expected
    assert (
        read_definitions(json.dumps({"clusters": expected}, indent="\t").encode())
        == expected
    )


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            "clusters:\n- name: a\n  szie: 3",
            "Line 3: Unknown field szie. Did you mean size",
        ),
        (
            "clusters:\n- name: a\n- name: a",
            "Line 3: The cluster a is in the file twice",
        ),
        ("clusters:\n- name: a\n  name: b", "Line 3: name is given twice"),
        ("clusters:\n- {name: a, accept: [x]}", "with --accept"),
        ("clusters:\n- {name: a, size: three}", "whole number"),
        ("clusters:\n- {size: 3}", "has no name"),
        ("clusters:\n- name:", "has no name"),
        ("clusters: &a\n- *a", "Use a mapping"),
        ("clusters:\n- &a {<<: *a}", "Use a mapping"),
        ("clusters: [", "not valid YAML"),
        pytest.param("[" * 100_000, "needs a list", id="deep"),
        ("{}", "needs a list"),
    ],
)
def test_a_fault_is_named_with_its_line(text, message):
    with pytest.raises(SpecError, match=message):
        read_definitions(text.encode())


def test_aliases_cannot_expand_a_file_without_limit():
    labels = ", ".join(f"l{n}: *text" for n in range(50))
    clusters = "".join(f"\n- {{name: c{n}, labels: *all}}" for n in range(100))
    text = f"x-a: &text {'x' * 2000}\nx-b: &all {{{labels}}}\nclusters:{clusters}"
    with pytest.raises(SpecError, match="too much content"):
        read_definitions(text.encode())


def test_the_first_failure_stops_the_rest_and_raises_an_alert(
    fleet, run, world, monkeypatch
):
    fleet("abc")
    world.die_on_start("b-etcd3", ["it died"])
    plan = upgrade("abc")
    assert [c.title[11:14] for c in plan.clusters[0].changes] == ["3.6", "3.7"]
    with pytest.raises(ConflictError, match="another rollout"):
        requests.apply_file(ACTOR, file_of({"name": "c", "size": 5}))
    done = run(plan)
    assert [turn.state for turn in done.clusters] == [
        "succeeded",
        "failed",
        "cancelled",
    ]
    assert (versions(), done.message[-3:]) == (["3.7", "3.5", "3.5"], " 1.")
    alerts = Evaluations(monkeypatch)
    assert ("firing", "operation_failed", "b") in alerts.after()
    requests.control_rollout(ACTOR, done.id, "cancel")
    assert ("resolved", "operation_failed", "b") in alerts.lasting(300)


def test_a_cluster_must_stay_healthy_before_the_next(fleet, run, world):
    fleet("ab")
    plan = upgrade("ab", version="3.6", observe_seconds=300)
    assert "a must stay healthy" in run(plan).message
    world.remove("a-etcd1")
    assert "did not stay healthy" in run(plan).message
    assert run(upgrade("ab", version="3.6")).message == "Waiting for a to be healthy."
    assert versions() == ["3.6", "3.5"]


def test_a_cluster_that_changed_or_is_degraded_at_its_turn_is_not_touched(
    fleet, run, world, monkeypatch
):
    fleet("a")
    plan = upgrade("a")
    actions.change_schedule(ACTOR, "a", {"hours": 5})
    assert "changed it since the plan was made: snapshots" in run(plan).message
    plan = upgrade("a")
    world.remove("a-etcd1")
    assert run(plan).message == "Waiting for a to be healthy."
    monkeypatch.setattr(runner, "GRACE", timedelta(0))
    assert (run(plan).state, versions()) == ("failed", ["3.5"])


def test_a_rollout_waits_for_its_window_and_survives_its_worker(fleet, run, finish):
    fleet("a")
    hour = timezone.now().hour
    window = WindowRequest(start=f"{(hour + 2) % 24}", end=f"{(hour + 3) % 24}")
    set_default_window(ACTOR, window)
    plan = upgrade("a", in_window=True)
    assert "maintenance window of a opens" in run(plan).message
    set_default_window(ACTOR, None)
    runner.advance_rollouts()
    requests.control_rollout(ACTOR, plan.rollout, "pause")
    assert (run(plan).state, versions()) == ("paused", ["3.6"])
    requests.control_rollout(ACTOR, plan.rollout, "resume")
    # As if its worker had died before it recorded anything, with its lease still held
    RolloutTurn.objects.update(done=0)
    Rollout.objects.update(claimed_until=timezone.now() + runner.LEASE)
    assert (run(plan).state, versions()) == ("running", ["3.6"])
    Rollout.objects.update(claimed_until=timezone.now() - timedelta(seconds=1))
    assert run(plan).state == "succeeded"
    assert Operation.objects.filter(kind="upgrade").count() == 2


def test_a_limited_token_reaches_only_its_clusters(fleet, request):
    fleet("ab", size=1)
    actor = token_actor(request.getfixturevalue("ann"), clusters=["a"])
    for name in ("b", "new"):
        with pytest.raises(PanelError, match="limited"):
            requests.preview_apply(actor, file_of({"name": name}))
    wanted = [{"name": name, "snapshots": {"hours": 3}} for name in "ab"]
    with pytest.raises(NotFoundError):
        rollout_view(requests.apply_file(ACTOR, file_of(*wanted)).rollout, actor.scope)


def test_revoking_its_token_stops_a_rollout(fleet, run, request):
    fleet("a")
    actor = token_actor(request.getfixturevalue("ann"), clusters=["a"])
    plan = requests.upgrade_clusters(actor, requests.UpgradeRequest(clusters=["a"]))
    runner.advance_rollouts()
    actor.token.delete()
    assert ("was revoked" in run(plan).message, versions()) == (True, ["3.6"])


def test_new_clusters_cannot_share_a_port(host):
    ports = {"size": 1, "client_ports": [20_000], "peer_ports": [20_001]}
    content = file_of({"name": "a"} | ports, {"name": "b"} | ports)
    with pytest.raises(SpecError, match="to a too"):
        requests.apply_file(ACTOR, content)


def test_commands_check_and_pages_upgrade(fleet, run, tmp_path, client, request):
    fleet("a")
    (tmp_path / "f").write_bytes(file_of({"name": "a", "size": 5}))
    with pytest.raises(SystemExit, match="5"):
        call_command(
            "apply", str(tmp_path / "f"), "--check", stdout=(out := StringIO())
        )
    assert "size: 3 → 5" in out.getvalue()
    client.force_login(request.getfixturevalue("ann"))
    assert 'form="upgrade-selected"' in client.get("/").text
    url = "/rollouts/upgrade/?cluster=a&version=3.6"
    assert f"{OLD} · Upgrade to 3.6" in client.get(url).text
    sent = {"cluster": "a", "version": "3.6", "observe": "5m"}
    edited = client.post(url, sent | {"in_window": "on"}, follow=True)
    assert ("Nothing has started" in edited.text, Rollout.objects.count()) == (True, 0)
    page = client.post(url, sent).url
    assert "Cancel the rollout" in client.get(page).text
    client.post(page, {"command": "cancel"})
    runner.advance_rollouts()
    assert (Rollout.objects.get().state, Operation.objects.count()) == ("cancelled", 1)
