"""The audit log does not show a failed test or trial as a success."""

import io

import pytest
from django.core.management import call_command

from clusters import actions
from clusters.actions.audit import record
from clusters.actions.notifications import attempts
from clusters.actions.notifications.channels import ChannelRequest
from clusters.core.notifications.message import SendResult
from clusters.models import AuditEntry
from tests.support import builders
from tests.support.alerts.stored_channels import HTTP_500, PANEL, store_channel


@pytest.fixture
def admin(django_user_model):
    return builders.make_actor(django_user_model.objects.create_superuser("root"))


def list_tests():
    entries = AuditEntry.objects.filter(action="channel.test").order_by("pk")
    return list(entries.values_list("user_name", "target", "outcome"))


@pytest.mark.parametrize(
    ("result", "outcome"), [(HTTP_500, "failed"), (SendResult(), "succeeded")]
)
def test_a_channel_test_is_recorded_with_its_result(admin, result, outcome):
    channel = store_channel()
    actions.send_test_notification(admin, "on-call")
    assert list_tests() == [("root", "on-call", "started")]

    attempts.finish_attempt(attempts.begin_attempt(channel.pk), result)

    assert list_tests()[1:] == [("root", "on-call", outcome)]


def test_a_canceled_channel_test_has_failed(admin):
    store_channel()
    actions.send_test_notification(admin, "on-call")
    actions.change_channel(PANEL, "on-call", ChannelRequest(enabled=False))
    assert list_tests()[1:] == [("root", "on-call", "failed")]


@pytest.mark.parametrize(
    ("action", "state", "shown"),
    [
        ("cluster.drill", "failed", "accepted, then failed"),
        ("snapshot.verify", "failed", "accepted, then failed"),
        ("snapshot.verify", "succeeded", "succeeded"),
        ("operation.dismiss", "failed", "succeeded"),
    ],
)
def test_a_request_is_shown_with_the_failure_of_its_operation(
    visitor, action, state, shown
):
    operation = builders.operation_row(state=state)
    record(PANEL, action, cluster="a", operation_id=operation.pk)
    printed = io.StringIO()
    call_command("list_audit", "--action", action, stdout=printed)

    page = visitor.get("/audit/", action=action)

    assert page.root.one("td", cls="nowrap").text == shown
    assert shown in printed.getvalue()
    assert visitor.client.get("/api/v1/audit/").text.count(f'_state":"{state}"') == 1
