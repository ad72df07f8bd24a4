"""`apply` and the upgrade of many clusters, against the fake driver."""

import json
import re
import textwrap
from datetime import timedelta
from io import StringIO

import jsonschema
import pytest
import yaml
from django.core.management import call_command
from django.utils import timezone

from clusters import actions
from clusters.actions.automatic_maintenance import (
    WindowRequest,
    set_default_window,
    set_window,
)
from clusters.actions.rollouts import requests, runner
from clusters.core.errors import ConflictError, NotFoundError, PanelError, SpecError
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.core.rollouts.fields import build_schema
from clusters.core.rollouts.file import read_definitions
from clusters.engine.health import full_check
from clusters.models import Cluster, Host, Operation, Rollout, RolloutTurn
from clusters.queries import ChangeRequest
from clusters.queries.exports import export_cluster
from clusters.queries.rollouts.views import rollout_view
from tests.engine.conftest import ACTOR
from tests.engine.move_helpers import add_targets, get_layout
from tests.engine.rollouts.conftest import file_of
from tests.support.accounts.limited_tokens import token_actor
from tests.support.alerts.alert_evaluation import Evaluations
from tests.support.commands.interrupts import interrupted

OLD = "3.5.36"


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
    first["tls"] = False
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
        COMPACTION | NARROW_CORS | {"log_level": "warn"},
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
    assert (
        run(requests.apply_file(ACTOR, content, ["less_protection"])).state
        == "succeeded"
    )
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


def test_templates_and_other_programs_write_files_that_are_read():
    text = """
        x-base: &base {size: 5, options: {quota-backend-bytes: 1GB}}
        x-region: &region {<<: *base, size: 3, snapshots: {daily: 2}}
        x-tier: &tier {<<: [*region, *base], tls: true}
        clusters:
        - <<: *tier
          name: a
          snapshots:
          options: {<<: {quota-backend-bytes: 1}, quota_backend_bytes: 8.589934592e+09}
          labels:
          #  team: web
        ---
        clusters: [{name: b, maintenance_window: {days: sat, start: 1, end: 22:30}}]
        ---
    """
    first, second = read_definitions(textwrap.dedent(text).encode())
    options = {"quota_backend_bytes": 8 * 1024**3}
    assert first.pop("snapshots") == {"daily": 2}
    assert first == {"name": "a", "size": 3, "tls": True, "options": options}
    window = {"days": ["sat"], "start": "01:00", "end": "22:30", "time_zone": "UTC"}
    assert second["maintenance_window"] == window
    escaped = {"name": "a", "labels": {"a": "\N{ROCKET} \\ud83d\\ude80"}}
    assert read_definitions(file_of(escaped)) == [escaped]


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
        ("name: one\nsize: 1", "needs a list `clusters`"),
        ("data-dir: /a\ninitial-cluster: a=b", "needs a list `clusters`"),
        ("cluster:\n- name: a", "Did you mean clusters"),
        ("clusters:\n- name: null", "has no name"),
        ("clusters: &a\n- *a", "Use a mapping"),
        ("clusters:\n- &a {<<: *a}", "has no name"),
        (
            "clusters:\n- name: a\n  snapshots:\n    hours:\n    daily: 1",
            "Line 4: hours is blank",
        ),
        ("clusters:\n- name: a\n  image: #x", "Line 3: image is blank"),
        ("clusters:\n- name: a\n  labels:\n    team:", "Line 4: team is blank"),
        (
            "clusters:\n- name: a\n  options:\n    log_level:",
            "Line 4: log_level is blank",
        ),
        ("clusters:\n- name: a\n  hosts:\n  -\n  - b", "Line 4: Give this a value"),
        ("clusters:\n- {name: !secret a}", "reads !secret as a tag"),
        (
            "clusters:\n- {name: a, options: {max_wals: 1, max-wals: 2}}",
            "max_wals is given twice",
        ),
        ("clusters:\n\t- name: a", "Line 2: This line is indented with a tab"),
        ("```yaml\nclusters: []\n```", "Line 1: This is a Markdown fence"),
        ("clusters: [{name: a}]\n---\nclusters: [{name: a}]", "Line 3: The cluster a"),
        (
            "clusters:\n- name: a\n  maintenance_window: {start: 25, end: 1}",
            "Line 3: Use a time",
        ),
        (
            "clusters:\n- {name: a, defragment_thresholds: {percent: 0}}",
            "Line 2: Use a number",
        ),
        ("clusters:\n- {name: a, maintenance_window: {days: ''}}", "Give this a value"),
        ("clusters:\n- {name: a, snapshots: null}", "single fields"),
        ("clusters:\n- {name: a, maintenance_window: {days: []}}", "Give this a value"),
        ("clusters:\n- name: a\n  version: {{ ver }}", "Line 3: This is a template"),
        ("clusters: [", "not valid YAML"),
        pytest.param("[" * 100_000, "maximum nesting depth", id="deep"),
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
    assert "Members that did not serve: etcd1." in run(plan).message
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
    url = "/rollouts/upgrade/"
    assert 'name="cluster" value="a"' in client.get(url).text
    plan = client.get(f"{url}?cluster=a&version=3.6").text
    assert "Upgrade to 3.6" in plan
    shown = re.search(r'name="shown" value="(\w+)"', plan)[1]
    sent = {"cluster": "a", "version": "3.6", "observe": "5m", "shown": shown}
    edited = client.post(url, sent | {"in_window": "on"})
    assert ("Nothing has started" in edited.text, Rollout.objects.count()) == (True, 0)
    page = client.post(url, sent).url
    for path in ("/", "/clusters/a/"):
        assert f'href="{page}"' in client.get(path).text
    assert "Cancel the rollout" in client.get(page).text
    refused = client.post(page, {"command": "continue"})
    assert (refused.status_code, "Cancel the rollout" in refused.text) == (409, True)
    client.post(page, {"command": "cancel"})
    runner.advance_rollouts()
    assert (Rollout.objects.get().state, Operation.objects.count()) == ("cancelled", 1)


def test_a_stopped_rollout_continues_with_its_cluster_or_without_it(fleet, run, world):
    fleet("abc")
    world.die_on_start("a-etcd3", ["it died"])
    plan = upgrade("abc", version="3.6")
    with pytest.raises(ConflictError, match="Only a rollout that has stopped"):
        requests.control_rollout(ACTOR, plan.rollout, "continue")
    stopped = run(plan)
    assert (stopped.stopped.name, [t.name for t in stopped.untouched]) == (
        "a",
        ["b", "c"],
    )
    actions.change_schedule(ACTOR, "b", {"hours": 5})

    requests.control_rollout(ACTOR, plan.rollout, "skip")
    assert run(plan).stopped.name == "b"
    with pytest.raises(ConflictError, match="now stopped at b"):
        requests.control_rollout(ACTOR, plan.rollout, "skip", "a")
    requests.control_rollout(ACTOR, plan.rollout, "continue")

    done = run(plan)
    assert (done.state, done.message) == ("succeeded", "Skipped: a.")
    assert versions() == ["3.5", "3.6", "3.6"]


@pytest.mark.parametrize("by_hand", [False, True])
def test_continuing_repeats_a_failed_operation_unless_it_is_done(
    fleet, run, world, finish, by_hand
):
    fleet("a")
    plan = upgrade("a")
    runner.advance_rollouts()
    actions.cancel_operation(ACTOR, Operation.objects.get(kind="upgrade").pk)
    assert run(plan).state == "failed"
    if by_hand:
        finish(actions.change_members(ACTOR, "a", ChangeRequest(kind="upgrade")))

    requests.control_rollout(ACTOR, plan.rollout, "continue")

    states = [change.state for change in run(plan).clusters[0].changes]
    assert (states, versions()) == (["cancelled", "succeeded", "succeeded"], ["3.7"])
    assert Operation.objects.filter(kind="upgrade", state="succeeded").count() == 2


def test_a_rollout_does_not_continue_after_a_later_one(fleet, run):
    fleet("a")
    plan = upgrade("a")
    actions.change_schedule(ACTOR, "a", {"hours": 5})
    assert run(plan).state == "failed"
    upgrade("a")
    with pytest.raises(ConflictError, match="A later rollout includes a"):
        requests.control_rollout(ACTOR, plan.rollout, "continue")
    assert rollout_view(plan.rollout).state == "failed"


def test_a_plan_lists_each_effect_and_refuses_weaker_backups(fleet, run):
    fleet("ab")
    for name in "ab":
        actions.change_schedule(ACTOR, name, {"continuous": True})
    off = {"snapshots": {"hours": None, "daily": 14}}
    content = file_of({"name": "a"} | off, {"name": "b"} | off, {"name": "c"})
    with pytest.raises(SpecError) as refused:
        requests.apply_file(ACTOR, content)
    assert {each.code for each in refused.value.problems} == {"less_protection"}
    plan = requests.apply_file(ACTOR, content, ["less_protection"])
    first, _, new = (set(c.lines) for c in plan.clusters)
    assert {"snapshots.continuous: true → false", "snapshots.daily: 7 → null"} <= first
    assert {"size: 3", "snapshots.hours: 1", "tls: true"} <= new
    assert run(plan).state == "succeeded"


def test_a_file_sets_its_window_at_once_and_restarts_only_inside_it(fleet, run):
    fleet("ab")
    hour = timezone.now().hour
    window = {"start": (hour + 2) % 24, "end": (hour + 3) % 24}
    options = {"options": {"log_level": "warn"}}
    content = file_of(
        {"name": "b"} | options, {"name": "a", "maintenance_window": window} | options
    )
    ignoring = requests.preview_apply(ACTOR, content).clusters[1].starts
    assert ignoring == "after b, although its maintenance window is closed"
    plan = requests.apply_file(ACTOR, content, in_window=True)
    assert plan.clusters[0].starts == "at once (no maintenance window)"
    assert f"{window['start']:02}:00 UTC" in plan.clusters[1].starts
    assert "maintenance window of a opens" in run(plan).message
    assert [bool(cluster.options) for cluster in Cluster.objects.all()] == [False, True]
    set_window(ACTOR, "a", None)
    assert run(plan).state == "succeeded"


def test_later_hops_have_the_warnings_of_their_own_dry_run(fleet):
    fleet("a", size=1)
    wanted = {"name": "a", "version": "3.10"}
    (unknown,) = requests.preview_apply(ACTOR, file_of(wanted)).problems
    assert str(unknown.text).startswith("etcd 3.10 is not a supported version")
    wanted |= {"version": "3.7", "options": {"log_level": "warn"}}
    plan = requests.preview_apply(ACTOR, file_of(wanted))
    assert {problem.code for problem in plan.problems} == {"breaks_quorum"}


def test_continuing_undoes_nobody_s_change(fleet, run, finish):
    fleet("ab")
    wanted = ({"name": "a", "snapshots": {"daily": 9}}, {"name": "b", "size": 5})
    plan = requests.apply_file(ACTOR, file_of(*wanted))
    actions.change_schedule(ACTOR, "a", {"daily": 30})
    finish(actions.change_members(ACTOR, "b", ChangeRequest(kind="resize", size=7)))
    assert "Continue without this cluster" in run(plan).message
    with pytest.raises(ConflictError, match="changed it since"):
        requests.control_rollout(ACTOR, plan.rollout, "continue")
    for command, why in (("skip", "changed it since"), ("continue", "Shrinking")):
        requests.control_rollout(ACTOR, plan.rollout, command)
        assert why in run(plan).message
    assert Cluster.objects.get(name="b").size == 7


def test_a_failed_create_is_repeated_once_its_cluster_is_deleted(run, world, finish):
    plan = requests.apply_file(ACTOR, file_of({"name": "a", "size": 1}))
    runner.advance_rollouts()
    runner.advance_rollouts()
    actions.cancel_operation(ACTOR, Operation.objects.get().pk)
    assert run(plan).state == "failed"
    if Cluster.objects.exists():
        with pytest.raises(ConflictError, match="or delete it"):
            requests.control_rollout(ACTOR, plan.rollout, "continue")
        finish(actions.delete_cluster(ACTOR, "a", confirm="a"))
    requests.control_rollout(ACTOR, plan.rollout, "continue")
    assert (run(plan).state, Cluster.objects.get().size) == ("succeeded", 1)


def test_ctrl_c_during_the_planning_stores_no_rollout(fleet):
    fleet("a")

    with interrupted():
        upgrade("a")

    assert not Rollout.objects.exists()


def test_a_file_changes_the_bind_address_only_if_it_differs(fleet, run):
    fleet("a")
    Cluster.objects.get().members.update(advertised_host="")  # as in earlier releases
    same = requests.apply_file(
        ACTOR, file_of({"name": "a", "bind_address": "127.0.0.1"})
    )
    assert (same.clusters, same.rollout) == ((), None)
    content = file_of({"name": "a", "bind_address": "0.0.0.0"})
    with pytest.raises(SpecError):
        requests.apply_file(ACTOR, content)

    plan = requests.apply_file(ACTOR, content, ["published_beyond_loopback"])

    assert any("Peer ports that open" in note for note in plan.clusters[0].notes)
    assert run(plan).state == "succeeded"
    assert Cluster.objects.get().bind_address == "0.0.0.0"
    assert requests.apply_file(ACTOR, content).rollout is None
    narrowed = file_of({"name": "a", "bind_address": "127.0.0.1"})
    with pytest.raises(SpecError, match="cut off"):
        requests.apply_file(ACTOR, narrowed)
    assert requests.apply_file(ACTOR, narrowed, ["cuts_off_clients"]).rollout
