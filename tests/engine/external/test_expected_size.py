"""An external cluster with too few voters is not healthy until that is accepted."""

import pytest
from django.db import connection
from django.db.migrations.loader import MigrationLoader

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.core.external.expected_size import REPLACEMENT_SECONDS
from clusters.models import Alert, AuditEntry, ExternalCluster, Observation
from clusters.queries.external.repair_commands import repair_commands
from tests.engine.conftest import ACTOR
from tests.support.alerts.alert_evaluation import Evaluations, active_alerts, override
from tests.support.external.memberships import check_members, url_of

pytestmark = pytest.mark.django_db


def read_state():
    page = queries.cluster_page("pg")
    return f"{page.verdict.state} {page.serving}/{page.expected_size}"


@pytest.fixture
def alerts(monkeypatch):
    override("backup_overdue", is_enabled=False)
    return Evaluations(monkeypatch)


@pytest.mark.parametrize(
    ("history", "state"),
    [
        ("abc ab", "degraded 2/3"),
        ("abc a aB", "degraded 1/3"),
        ("abc ab ab?", "degraded 2/3"),
        ("abc ab abD abd", "healthy 3/3"),
        ("abc abcD abcd abd", "healthy 3/3"),
        ("abc abcd abc", "healthy 3/3"),
        ("abc abc? abc", "healthy 3/3"),
        ("abc abcd abd ab", "degraded 2/3"),
        ("abc abcd abcde abde ade", "healthy 3/3"),
        ("abc abcdef bcdef cdef def", "healthy 3/3"),
        ("abc abcde abcdef bcdef", "healthy 5/5"),
        ("abc abcde abcd", "degraded 4/5"),
        ("abc abcde abc", "degraded 3/5"),
        ("a ab b", "healthy 1/1"),
        ("a ab abc ab", "degraded 2/3"),
        ("a ab abc a", "degraded 1/3"),
        ("a ab abc b", "degraded 1/3"),
    ],
)
def test_only_voters_that_were_not_replaced_are_missed(history, state):
    for listed in history.split():
        check_members(listed)
    assert read_state() == state


def test_a_voter_that_stayed_for_a_week_is_missed():
    check_members("abc")
    check_members("abcd")
    record = ExternalCluster.objects.get().size_record
    record["grown_at"] -= REPLACEMENT_SECONDS
    ExternalCluster.objects.update(size_record=record)
    check_members("abc")
    assert read_state() == "degraded 3/4"


@pytest.mark.parametrize(
    ("listed", "endpoints", "state"),
    [
        ("aB", "abc", "degraded 1/3"),
        ("a", "abc", "degraded 1/3"),
        ("abC", "a", "degraded 1/3"),
        ("ab", "abc", "degraded 2/3"),
        ("abcD", "abcd", "healthy 3/3"),
        ("abc", "abcd", "healthy 3/3"),
        ("abc?", "abcd", "degraded 3/4"),
        ("ab", "ab", "healthy 2/2"),
    ],
)
def test_the_first_check_sees_a_repair_in_learners_and_endpoints(
    listed, endpoints, state
):
    check_members(listed, endpoints=endpoints)
    assert read_state() == state


def test_a_restore_onto_one_member_keeps_the_size():
    check_members("abc")
    check_members("a", cluster_id=8)
    actions.accept_cluster_id(ACTOR, "pg")
    check_members("a", cluster_id=8)
    assert read_state() == "degraded 1/3"


@pytest.mark.django_db(transaction=True)
def test_a_cluster_from_before_the_migration_expects_its_last_known_voters():
    check_members("abc")
    Observation.objects.all().delete()
    loader = MigrationLoader(connection)
    (key,) = (key for key in loader.graph.nodes if key[1].endswith("_expected_size"))
    migration = loader.graph.nodes[key]
    for run in (migration.unapply, migration.apply):
        with connection.schema_editor() as editor:
            run(loader.project_state(key, at_end=False), editor)
    assert ExternalCluster.objects.get().size_record == {}
    check_members("a")
    assert read_state() == "degraded 1/3"


def test_accepting_is_audited_once_and_later_losses_count_again():
    check_members("abcde")
    check_members("abc")
    with pytest.raises(ConflictError, match="is 3, not 4"):
        actions.accept_cluster_size(ACTOR, "pg", size=4)
    for _ in range(2):
        assert actions.accept_cluster_size(ACTOR, "pg", size=3) == 3
    entries = AuditEntry.objects.filter(action="cluster.accept_size", code="")
    assert entries.count() == 1
    check_members("abc")
    assert read_state() == "healthy 3/3"
    check_members("ab")
    assert read_state() == "degraded 2/3"


def test_a_size_that_the_panel_does_not_see_cannot_be_accepted():
    check_members("abc")
    check_members("ab", down="b", has_quorum=False)
    with pytest.raises(ConflictError, match="cannot tell"):
        actions.accept_cluster_size(ACTOR, "pg")
    check_members("ab")
    Observation.expire("pg")
    with pytest.raises(ConflictError, match="cannot tell"):
        actions.accept_cluster_size(ACTOR, "pg")


def test_the_steps_add_a_missing_member_that_only_its_endpoint_shows():
    check_members("ab", endpoints="abc")
    found = repair_commands("pg")
    assert (found.incident, found.member) == ("not_joined", url_of("c"))
    assert "promote-1" in [step.name for step in found.steps]
    check_members("ab")
    assert "set-connection pg" in repair_commands("pg").notes[0]


def test_removing_a_dead_member_does_not_resolve_its_alert(alerts):
    check_members("abc", down="c")
    assert alerts.lasting(60) == [("firing", "member_down", "pg")]
    check_members("ab", endpoints="abc")
    assert alerts.lasting(300) == [("firing", "fewer_voters", "pg")]
    advice = str(Alert.objects.get(rule="fewer_voters").next_step)
    assert "accept-size" in advice
    assert "repair-commands pg" in advice
    check_members("abC")
    assert alerts.lasting(4 * 3600) == [("repeated", "fewer_voters", "pg")]
    check_members("abc")
    assert [kind for kind, *_ in alerts.lasting(60)] == ["resolved", "resolved"]
    assert active_alerts() == []


def test_a_quorum_of_too_few_voters_hands_its_alert_over_at_once(alerts):
    check_members("abc", down="bc", has_quorum=False)
    assert alerts.lasting(5) == [("firing", "no_quorum", "pg")]
    check_members("aB", endpoints="abc")
    events = [("firing", "fewer_voters", "pg"), ("resolved", "no_quorum", "pg")]
    assert alerts.after() == events
    assert "only 1 of its 3 voters" in "".join(
        str(event) for event in alerts.events if event.kind == "resolved"
    ).replace("{count}", "1").replace("{size}", "3")


def test_a_leftover_endpoint_or_learner_gets_a_reminder(alerts):
    check_members("abc", endpoints="abcd")
    assert alerts.lasting(300) == [("firing", "needs_attention", "pg")]
    check_members("abcD")
    assert alerts.lasting(300) == [("resolved", "needs_attention", "pg")]
    assert alerts.lasting(3300) == [("firing", "needs_attention", "pg")]
    actions.accept_cluster_size(ACTOR, "pg")
    check_members("abcD")
    assert alerts.lasting(60) == [("resolved", "needs_attention", "pg")]
    assert read_state() == "healthy 3/3"
