"""The choice of an external cluster's repair, and of the data to restore."""

import re
from dataclasses import replace

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from clusters import queries
from clusters.core.backups.manifest import DataComparison
from clusters.core.errors import BackendError
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.snapshots import describe_source
from clusters.core.observed import NO_LEADER
from clusters.core.repair.manual_steps import KEEP_OFF_NOTE
from clusters.core.text import say
from clusters.models import Cluster, MetricScrape
from clusters.queries.external.repair_commands import RepairPlanner, repair_commands
from tests.engine.external.surveys import NAMES as ODD_NAMES
from tests.engine.external.surveys import answers_of, check_with
from tests.support.alerts.alert_evaluation import Evaluations
from tests.support.backups.stored_snapshots import store_snapshot

NAMES = ("cp1", "cp2", "cp3")
PATH = "/clusters/a/repair-commands/"
INSPECTION = "ask look setup stop save compare keep"
CONFLICT = "clients look setup save compare decide"


@pytest.fixture
def backup(db, settings, tmp_path):
    """Return a snapshot of revision 5; the cluster has reached 7."""
    settings.PANEL_HOME = tmp_path
    check_with("a", answers_of(NAMES, serving=3))
    cluster = Cluster.objects.get()
    return store_snapshot(
        tmp_path,
        cluster="a",
        cluster_uuid=str(cluster.pk),
        cluster_id=cluster.etcd_id,
        revision=5,
        external=describe_source(cluster.external.members),
    )


def step_names(found):
    return " ".join(step.name for step in found.steps)


def lose_quorum(revision):
    first, *silent = answers_of(NAMES, serving=1, silent=2)
    report = replace(
        first.report, linearizable=False, error=NO_LEADER, revision=revision
    )
    check_with("a", [replace(first, report=report), *silent])


@pytest.mark.parametrize(
    ("survivor", "missing"),
    [
        (3, "all writes after revision 5"),
        (6, "all writes after revision 6"),
        (8, "no write after revision 8"),
    ],
)
def test_the_survivor_is_compared_with_the_backup(backup, survivor, missing):
    lose_quorum(survivor)
    found = repair_commands("a", members=["cp2"])
    steps = {step.name: step for step in found.steps}
    assert missing in " ".join(found.notes)
    assert ("panel-snapshot" in steps) == (survivor > 5)
    assert str(backup.pk)[:8] in steps["backup"].scripts[0].text
    assert [script.member for script in steps["restore"].scripts] == ["cp2"]


def test_a_backup_from_after_a_sharp_drop_is_noted_first(backup, tmp_path):
    earlier = {"revision": 4, "keys": 300, "taken_at": "2026-12-18T13:00:00Z"}
    names = {name: backup.manifest[name] for name in ("cluster_uuid", "cluster_id")}
    store_snapshot(tmp_path, **earlier, **names)
    MetricScrape.store_counts(Cluster.objects.get(), 7, keys=300)
    lose_quorum(3)
    assert "sharp drop from 300" in repair_commands("a", members=["cp2"]).notes[0]


def test_restore_commands_take_the_remaining_members(backup, admin_client):
    path = f"/snapshots/{backup.pk}/restore-commands/"
    before = admin_client.get(f"/api/v1{path}").json()
    lose_quorum(7)
    found = admin_client.get(f"/api/v1{path}").json()
    assert found["steps"] == before["steps"]
    assert "do not answer: cp2, cp3." in found["notes"][-1]
    for prefix in ("", "/api/v1"):
        text = admin_client.get(f"{prefix}{path}?member=cp1&member=cp3").text
        assert "cp1=http://etcd0:2380,cp3=" in text
        assert "do not answer" not in text


def test_a_former_member_is_added_and_never_restarted(backup):
    check_with("a", answers_of(NAMES[:2], serving=2))
    assert repair_commands("a").member == "cp3"
    found = repair_commands("a", installer="debian", members=["cp3"])
    assert (found.incident, step_names(found)) == (
        "not_joined",
        f"{INSPECTION} add-1 start-1 promote-1 check",
    )


def test_a_learner_that_the_panel_cannot_see_is_promoted_first(db):
    (answer,) = answers_of(NAMES[:2])
    voter, other = answer.report.members
    report = replace(answer.report, members=(voter, replace(other, is_learner=True)))
    check_with("a", [replace(answer, report=report)])
    names = [step.name for step in repair_commands("a").steps]
    assert names[0] == "promote"
    assert "remove" in names
    assert len(set(names)) == len(names)
    assert "promote" not in step_names(repair_commands("a", installer="k3s"))


@pytest.mark.parametrize("incident", ["two_clusters", "data_reset"])
def test_a_member_that_may_have_the_better_data_is_not_replaced(
    backup, incident, admin_client
):
    *own, last = answers_of(NAMES, serving=3)
    if incident == "two_clusters":
        last = replace(last, report=replace(last.report, cluster_id=9))
    else:
        own = [replace(a, report=replace(a.report, revision=1)) for a in own]
        last = answers_of(NAMES, serving=2, silent=1)[2]
    check_with("a", [*own, last])
    found = repair_commands("a", members=["cp3"])
    assert found.incident == incident
    assert step_names(found) == CONFLICT
    assert queries.cluster_page("a").next_act.words == found.title
    if incident == "two_clusters":
        refused = admin_client.post(
            "/api/v1/clusters/a/accept-id/", {}, "application/json"
        )
        assert "old cluster ID still answer" in refused.text

    check_with("a", answers_of(NAMES, serving=0, silent=3))
    assert str(backup.pk)[:8] in str(repair_commands("a").steps)


@pytest.mark.parametrize(
    "query", ["member=x", "member=cp1&member=cp2", "data_dir=x", "keep=x"]
)
def test_bad_choices_are_refused(backup, admin_client, query):
    for prefix in ("", "/api/v1"):
        assert admin_client.get(f"{prefix}{PATH}?{query}").status_code in {400, 422}


def test_a_refused_certificate_leads_to_no_repair(backup):
    problem = BackendError(say("No."), code="endpoint_client_expired")
    silent = answers_of(NAMES, serving=0, silent=3)
    check_with("a", [replace(answer, problem=problem) for answer in silent])
    assert queries.cluster_page("a").next_act is None
    assert repair_commands("a").steps == ()


def test_any_member_can_be_chosen_and_its_name_stays_text(db, admin_client):
    check_with("a", answers_of(serving=len(ODD_NAMES)))
    for name in admin_client.get(PATH).context["choices"]:
        page = admin_client.get(PATH, {"member": name})
        assert page.context["found"].member == name
        assert "<b>a/b" not in page.text


def test_the_list_needs_no_query_per_incident(db):
    counts = []
    for name in "abc":
        check_with(name, answers_of(NAMES, serving=3))
        check_with(name, answers_of(NAMES, serving=2, silent=1))
        with CaptureQueriesContext(connection) as captured:
            rows, _ = queries.cluster_list(after="", limit=10)
        counts.append(len(captured))
    assert {row.next_act.member for row in rows} == {"cp3"}
    assert counts[1] == counts[2]


def test_the_other_cluster_is_not_restarted_once_it_is_stopped(backup):
    *own, last = answers_of(NAMES, serving=3)
    check_with("a", [*own, replace(last, report=replace(last.report, cluster_id=9))])
    for _ in range(2):
        check_with("a", answers_of(NAMES, serving=2, silent=1))
    found = repair_commands("a")
    assert "Keep etcd off on cp3 " in found.notes[0]
    assert found.summary.startswith("cp3 is down. Compare the members' data before")
    assert "restart" not in [step.name for step in found.steps]

    check_with("a", [*own, last])
    check_with("a", answers_of(NAMES, serving=2, silent=1))
    assert "restart" in [step.name for step in repair_commands("a").steps]


def test_the_empty_cluster_is_not_restarted_once_it_is_stopped(backup):
    *own, last = answers_of(NAMES, serving=2, silent=1)
    own = [replace(a, report=replace(a.report, revision=2)) for a in own]
    check_with("a", [*own, last])
    check_with("a", answers_of(NAMES, serving=0, silent=3))
    found = repair_commands("a")
    assert "Keep etcd off on cp1, cp2 " in found.notes[0]
    (restore,) = (step for step in found.steps if step.name == "restore")
    assert [script.member for script in restore.scripts] == ["cp3"]


def test_every_member_that_is_down_is_named(db):
    names = (*NAMES, "cp4", "cp5")
    check_with("a", answers_of(names, serving=5))
    check_with("a", answers_of(names, serving=3, silent=2))
    assert "Also down: cp5." in repair_commands("a").notes[0]
    assert "Also down: cp4." in repair_commands("a", members=["cp5"]).notes[0]
    assert list_machines(repair_commands("a")) == ["cp4", "cp5"]


def list_machines(found):
    return re.findall(r"--ssh (\w+)=", found.command)


def test_the_command_has_every_machine_once_members_have_left_the_list(backup):
    (alone,) = answers_of(NAMES[:1], serving=1)
    check_with("a", [alone, *answers_of(NAMES, serving=1, silent=2)[1:]])
    external = Cluster.objects.get().external
    urls = (alone.url, "http://etcd1:2379", "http://etcd2:2379")
    external.set_settings(ConnectionSettings(endpoints=urls))
    external.save()
    assert list_machines(repair_commands("a")) == [*NAMES]


def test_a_member_that_has_split_off_with_the_same_id_is_another_cluster(backup):
    (alone,) = answers_of(NAMES[:1], serving=1)
    _, *others = answers_of(NAMES, serving=3)
    led = {"leader_id": others[0].report.member_id, "raft_index": 9}
    check_with(
        "a", [alone, *(replace(a, report=replace(a.report, **led)) for a in others)]
    )
    found = repair_commands("a")
    assert (found.incident, list_machines(found)) == ("two_clusters", [*NAMES])
    assert "separate clusters" in found.notes[0]


def test_a_member_that_is_cut_off_is_not_rebuilt(backup):
    *others, last = answers_of(NAMES, serving=3)
    report = replace(last.report, linearizable=False, error=NO_LEADER)
    check_with("a", [*others, replace(last, report=report)])
    found = repair_commands("a")
    assert "First check its network" in found.summary
    assert list_machines(found) == ["cp3"]
    assert (
        "--member" not in found.command + repair_commands("a", members=["cp3"]).command
    )


def with_last_member(answers, **changes):
    *others, last = answers[0].report.members
    members = (*others, replace(last, **changes))
    return [
        replace(a, report=replace(a.report, members=members, member_id=member.id))
        for a, member in zip(answers, members, strict=False)
    ]


def test_a_learner_at_a_new_address_is_added_again_and_not_restarted(backup):
    new = {"id": 5, "name": "", "peer_urls": ("http://new:2380",), "client_urls": ()}
    check_with("a", with_last_member(answers_of(NAMES, 2), is_learner=True, **new))
    found = repair_commands("a")
    assert (
        step_names(found)
        == f"{INSPECTION} remove add-1 start-1 promote-1 connection check"
    )
    assert "--peer-urls=http://new:2380 " in str(found.steps)


def test_a_member_that_differed_in_a_snapshot_is_rebuilt_only_if_named(
    transactional_db, backup, monkeypatch
):
    alerts, answers = Evaluations(monkeypatch), answers_of(NAMES, serving=3)
    alerts.after()
    backup.manifest["members"] = dict.fromkeys(NAMES, DataComparison.SAME)
    backup.manifest["members"]["cp3"] = DataComparison.OTHER
    backup.save()
    check_with("a", answers)
    assert queries.cluster_page("a").next_act.words == "Compare the members' keys"
    assert step_names(repair_commands("a")) == CONFLICT
    found = repair_commands("a", members=["cp3"])
    assert "cp3 differs" in found.notes[0]
    assert step_names(found).startswith(f"{INSPECTION} remove ")
    assert found.steps[4].scripts[0].text.count("snapshot save") == 2
    alerts.lasting(900)
    (alert,) = (one for one in alerts.events if one.rule == "data_at_risk")
    assert str(alert.next_step).startswith("Replace no member yet")

    check_with("a", with_last_member(answers, id=5))
    assert queries.cluster_page("a").next_act is None


def test_the_summary_never_advises_rebuilding_a_member_that_has_come_back(backup):
    check_with("a", answers_of(NAMES, serving=2, silent=1))
    down = RepairPlanner("a").summarize(["cp3"])
    assert down.text.startswith("cp3 is down. The likeliest cure is to start etcd")
    check_with("a", answers_of(NAMES, serving=2, silent=1))
    assert RepairPlanner("a").summarize(["cp3"]) == down

    check_with("a", answers_of(NAMES, serving=3))
    back = RepairPlanner("a").summarize(["cp3"])
    assert back.text.startswith("cp3 is serving. Continue only if")
    assert back.key != down.key


def test_only_notes_about_data_are_warnings(backup, admin_client):
    lose_quorum(6)
    page = admin_client.get(PATH).context
    warnings, general = page["warnings"], page["general_notes"]
    assert "all writes after revision 6" in " ".join(warnings)
    assert str(KEEP_OFF_NOTE) in warnings
    assert general[0].startswith("Save these steps now")
    assert sorted(warnings + general) == sorted(page["found"].notes)
