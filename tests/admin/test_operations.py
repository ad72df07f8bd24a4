"""Operations in the admin site: viewed, retried and cancelled, never edited."""

import pytest
from django.urls import reverse

from clusters.models import Cluster, Event, Observation, Operation, StepRecord
from tests.admin.conftest import LIST, change_url, end

OPERATIONS = reverse("admin:clusters_operation_changelist")


def test_operation_page_shows_each_members_progress(root, ask):
    operation = ask()
    members = [{"name": "etcd1", "host": "local", "role": "voter"}]
    Operation.objects.update(plan={"spec": {"members": members}})
    problem = {"why": {"text": "<b>stuck</b>", "params": {}}, "advice": {}}
    StepRecord.objects.create(
        operation=operation,
        seq=1,
        kind="await_member",
        target="etcd1",
        state="running",
        started_at=operation.created_at,
        observed={"problems": {"etcd1": problem}},
    )
    html = root.get(change_url(operation)).html
    assert "<td>etcd1</td><td>local</td><td>waiting</td>" in html
    assert "&lt;b&gt;stuck&lt;/b&gt;</td>" in html


def test_operation_page_shows_the_failure_and_all_steps(root, ask):
    operation = ask()
    end(operation, "failed")
    Operation.objects.update(
        explanation={"text": "Port {port} is taken.", "params": {"port": 23791}},
        advice={"text": "Choose another.", "params": {}},
        evidence=["bind: address already in use <script>"],
    )
    StepRecord.objects.create(
        operation=operation,
        seq=1,
        kind="start_member",
        target="etcd1",
        host="local",
        cause={"text": "not started", "params": {}},
        state="failed",
        message={"text": "It ended at once.", "params": {}},
    )
    page = root.get(change_url(operation))
    for expected in (
        "Port 23791 is taken.",
        "Choose another.",
        "Start etcd1 local",
        "It ended at once.",
        "1 lines",
    ):
        assert expected in page.text
    assert "already in use &lt;script&gt;" in page.html


def test_steps_events_and_operations_link_to_each_other(root, ask):
    operation = ask()
    step = StepRecord.objects.create(
        operation=operation, seq=1, kind="check_host", target="local", host="local"
    )
    link = f'href="{change_url(operation)}"'
    assert link in root.get(change_url(step)).html
    assert link in root.get(change_url(Event.objects.get())).html
    page = root.get(change_url(operation))
    assert change_url(step) in page.html
    assert change_url(Cluster.objects.get()) in page.html
    assert f"operation__id__exact={operation.pk}" in page.html


def test_operation_page_works_after_the_cluster_is_deleted(root, ask):
    operation = ask()
    end(operation)
    Cluster.objects.all().delete()
    assert "a (deleted)" in root.get(change_url(operation)).text


def test_failed_operation_can_be_retried(root, ask):
    operation = ask()
    end(operation, "failed")
    page = root.act(OPERATIONS, "retry", operation, follow=True)
    assert page.flash_messages[0][0] == "success"
    again = Operation.objects.exclude(pk=operation.pk).get()
    assert (again.kind, again.actor_name, again.via) == ("create", "root", "admin")


def test_succeeded_operation_cannot_be_retried(root, ask):
    operation = ask()
    end(operation)
    page = root.act(OPERATIONS, "retry", operation, follow=True)
    assert page.flash_messages[0][0] == "error"
    assert Operation.objects.count() == 1


def test_running_operation_can_be_cancelled(root, ask):
    operation = ask()
    page = root.act(OPERATIONS, "cancel", operation, follow=True)
    assert page.flash_messages[0][0] == "success"
    operation.refresh_from_db()
    assert operation.cancel_actor == "root"


def test_cluster_list_retries_the_latest_operation(root, ask):
    end(ask(), "failed")
    page = root.act(LIST, "create_again", Cluster.objects.get(), follow=True)
    assert page.flash_messages[0][0] == "success"
    assert Operation.objects.filter(state="queued").count() == 1


@pytest.mark.parametrize(
    ("may", "level"), [("delete_cluster", "error"), ("add_cluster", "success")]
)
def test_retrying_a_create_requires_the_add_permission(staff, ask, may, level):
    operation = ask()
    end(operation, "failed")
    sam = staff("view_operation", may)
    page = sam.act(OPERATIONS, "retry", operation, follow=True)
    assert page.flash_messages[0][0] == level
    assert Operation.objects.count() == (1 if level == "error" else 2)


def test_view_only_staff_see_no_list_actions(staff, ask):
    ask()
    page = staff("view_operation").get(OPERATIONS)
    assert page.status == 200
    assert 'value="cancel"' not in page.html


def test_clusters_can_be_filtered_by_health(root, ask):
    ask("a")
    ask("b")
    Observation.keep("healthy", {}, cluster=Cluster.objects.get(name="a"))
    page = root.get(LIST, status="healthy")
    assert ">a</a>" in page.html
    assert ">b</a>" not in page.html
    assert "usable" not in root.get(LIST).text


def test_operations_can_be_filtered_and_searched(root, ask):
    ask("a")
    end(ask("b"), "failed")
    page = root.get(OPERATIONS, state__exact="failed")
    assert "create b" in page.text
    assert "create a" not in page.text
    assert "create a" in root.get(OPERATIONS, q="a").text
    assert root.get(OPERATIONS, created_at__year="2020").status == 200


def test_rolling_operation_can_be_paused_and_resumed(root, ask):
    """Only operations that change one member at a time can be paused."""
    operation = ask()
    assert (
        root.act(OPERATIONS, "pause", operation, follow=True).flash_messages[0][0]
        == "error"
    )
    Operation.objects.filter(pk=operation.pk).update(kind="restart")
    for action, by in (("pause", "root"), ("resume", "")):
        assert (
            root.act(OPERATIONS, action, operation, follow=True).flash_messages[0][0]
            == "success"
        )
        operation.refresh_from_db()
        assert operation.pause_actor == by
    page = root.act(OPERATIONS, "take_back", operation, follow=True)
    assert "The operation is not paused" in page.flash_messages[0][1]
