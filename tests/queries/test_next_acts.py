"""The next act of clusters, from what is stored of them."""

from clusters.core.concern import HealthIssue, IssueCode
from clusters.core.health import MemberStatus
from clusters.core.reached import RevisionWatermark
from clusters.core.text import say
from clusters.core.verdict import summarize_health
from clusters.models import Observation
from clusters.queries import cluster_list, cluster_page
from tests import builders

STARTED, UNSTARTED = MemberStatus.STARTED, MemberStatus.UNSTARTED


def seen(cluster, *statuses, concerns=(), **more):
    """Its members as a worker keeps them, with the verdict of them."""
    for member, status in zip(
        cluster.members.order_by("ordinal"), statuses, strict=True
    ):
        facts = {"serves": status == STARTED, "started_at": "2026-01-01T00:00:00Z"}
        Observation.keep(status.value, facts, member=member)
    serving = statuses.count(STARTED)
    judged = summarize_health(builders.members_now(statuses, serving), concerns)
    facts = judged.as_json() | {"serving": serving, **more}
    Observation.keep(judged.state.value, facts, cluster=cluster)
    return cluster


def formed(name="demo", **columns):
    cluster = builders.cluster_row(name, **columns)
    builders.end(builders.operation_row(name))
    return cluster


def act(name="demo"):
    (row,) = (row for row in cluster_list()[0] if row.name == name)
    assert row.next_act == cluster_page(name).next_act
    return row.next_act


def test_a_healthy_cluster_needs_nothing(docker):
    seen(formed(), STARTED, STARTED, STARTED)
    assert act() is None


def test_a_stopped_member_waits_for_the_panel_or_for_a_person(docker):
    cluster = seen(formed(), STARTED, STARTED, UNSTARTED)
    assert act().words == "Wait: the panel starts etcd3 again"
    type(cluster).objects.update(hands_off=True)
    assert (act().offer, act().words) == ("resume", "Resume automatic repair")


def test_after_three_repairs_the_last_one_can_be_retried(docker):
    seen(formed(), STARTED, STARTED, UNSTARTED)
    for _ in range(3):
        last = builders.end(builders.operation_row("demo", "repair"), "failed")
    assert (act().offer, act().operation) == ("retry", str(last.pk))


def test_what_runs_is_watched_also_of_a_healthy_cluster(docker):
    seen(formed(), STARTED, STARTED, STARTED)
    running = builders.operation_row("demo", "repair")
    assert (act().offer, act().operation) == ("watch", str(running.pk))


def test_a_create_that_was_kept_is_retried_unless_its_token_is_spent(docker):
    cluster = seen(builders.cluster_row("demo"), STARTED, UNSTARTED, UNSTARTED)
    old = builders.end(builders.operation_row("demo"), "failed")
    assert (act().words, act().operation) == ("Retry the create", str(old.pk))
    type(cluster).objects.update(bootstrap="discovery_v2")
    assert act().words == "Delete and recreate the cluster"


def test_a_delete_that_was_cancelled_in_time_is_no_act(docker):
    seen(formed(), STARTED, STARTED, UNSTARTED)
    old = builders.end(builders.operation_row("demo", "delete"), "cancelled")
    assert act().words == "Wait: the panel starts etcd3 again"
    type(old).objects.filter(pk=old.pk).update(touched=True, state="failed")
    assert act().words == "Retry the delete"


def test_data_that_went_back_are_accepted(docker):
    anew = HealthIssue(code=IssueCode.DATA_RESET, what=say("They went back."))
    fell = RevisionWatermark(revision=9, fell_to=2).as_facts()
    seen(formed(), STARTED, STARTED, STARTED, concerns=(anew,), **fell)
    assert act().offer == "accept"


def test_a_verdict_that_is_old_leads_to_the_worker(docker):
    cluster = seen(formed(), STARTED, STARTED, STARTED)
    Observation.objects.filter(cluster=cluster).update(seen_at="2026-01-01T00:00:00Z")
    assert act().words == "Check that the panel's worker is running"


def test_many_ill_clusters_cost_as_many_questions_as_one(
    docker, django_assert_max_num_queries
):
    for number in range(12):
        cluster = formed(f"c{number}", first_port=2000 + 30 * number)
        seen(cluster, STARTED, STARTED, UNSTARTED)
    with django_assert_max_num_queries(8):
        rows, _ = cluster_list()
    assert all(row.next_act for row in rows)
