"""The admin site changes managed rows only through the actions layer."""

import pytest
from django.apps import apps
from django.contrib import admin
from django.contrib.admin.utils import quote
from django.test import RequestFactory
from django.urls import reverse

from clusters import actions
from clusters.core.errors import PanelError
from clusters.core.text import say
from clusters.models import (
    ApiToken,
    AuditEntry,
    Channel,
    Cluster,
    DiscoveryToken,
    Host,
    Installation,
    Operation,
    PreflightCheck,
    Store,
)
from tests.admin.conftest import end

ACTION_NAMES = (
    "accept_cluster_id",
    "accept_cluster_size",
    "accept_engine",
    "add_application",
    "add_external_store",
    "add_host",
    "authorize_host_changes",
    "change_host",
    "check_host",
    "remove_host",
    "replace_panel_key",
    "rotate_secret_key",
    "authorize_key_approval",
    "change_auth",
    "change_alert_rule",
    "reset_alert_rule",
    "create_silence",
    "expire_silence",
    "export_keys",
    "issue_certificate",
    "read_auth",
    "revoke_certificate",
    "add_place",
    "add_destination",
    "approve_destination",
    "adopt_members",
    "adopt_snapshot_folder",
    "cancel_operation",
    "change_cluster",
    "change_connection",
    "connect_cluster",
    "examine_external_cluster",
    "change_key",
    "change_members",
    "change_schedule",
    "change_store",
    "change_user",
    "clone_cluster",
    "create_cluster",
    "create_managed_store",
    "create_token",
    "create_user",
    "delete_cluster",
    "delete_snapshot",
    "delete_store",
    "delete_user",
    "discard_token",
    "dismiss_checkup_item",
    "dismiss_failure",
    "dismiss_failures",
    "drain_host",
    "fetch_snapshot",
    "forget_login",
    "import_cluster",
    "look_at_place",
    "check_destination",
    "look_at_store",
    "check_store",
    "new_api_token",
    "new_token",
    "open_snapshot",
    "password_link",
    "pause_operation",
    "pin_snapshot",
    "prove_snapshot",
    "verify_snapshot",
    "reconcile_once",
    "recover_cluster",
    "remove_place",
    "remove_destination",
    "replace_member",
    "restore_as_new",
    "restore_checkup_item",
    "restore_in_place",
    "resume_operation",
    "retry_operation",
    "revoke_api_token",
    "set_hands_off",
    "set_protected",
    "set_repair_paused",
    "set_login",
    "set_maintenance_allowed",
    "start_check",
    "take_member_back",
    "roll_back_member",
    "take_snapshot",
    "undo_restore",
    "upload_snapshot",
    "add_channel",
    "authorize_notifications",
    "change_channel",
    "remove_channel",
    "replace_channel_secret",
    "send_test_notification",
    "remove_heartbeat",
    "set_heartbeat",
)
EXTERNAL_URL = "http://10.0.0.5:2379"
UNMANAGED = {Host, ApiToken, AuditEntry}


@pytest.fixture
def blocked_actions(monkeypatch):
    """Make every action raise; return the list that records their calls."""
    asked = []

    def closed(name):
        def refuse(*args, **kwargs):
            asked.append(name)
            raise PanelError(say("Actions are blocked."), code="shut")

        return refuse

    for name in ACTION_NAMES:
        monkeypatch.setattr(actions, name, closed(name))
    return asked


@pytest.fixture
def rows(idle, ask):
    idle("a")
    end(ask("b"), "failed")
    ask("c")
    Installation.get_id()
    Channel.objects.create(name="on-call")
    store = Store.objects.create(name="ours", protocol="v2", member_url=EXTERNAL_URL)
    DiscoveryToken.objects.create(mode="discovery_v2", store=store, size=3)
    PreflightCheck.objects.create(spec={"name": "a"})


def dump_managed_rows():
    managed = set(apps.get_app_config("clusters").get_models()) - UNMANAGED
    return {
        model.__name__: list(model.objects.order_by("pk").values()) for model in managed
    }


def admins():
    return [
        (model, site_admin)
        for model, site_admin in admin.site._registry.items()
        if model._meta.app_label == "clusters" and model not in UNMANAGED
    ]


def test_action_list_is_complete():
    assert set(ACTION_NAMES) == {name for name in actions.__all__ if name.islower()}


def test_list_actions_write_nothing_when_actions_are_blocked(
    root, rows, blocked_actions
):
    before = dump_managed_rows()
    request = RequestFactory().get("/")
    request.user = root.user
    for model, site_admin in admins():
        path = reverse(f"admin:clusters_{model._meta.model_name}_changelist")
        for name in [*site_admin.get_actions(request), "delete_selected"]:
            chosen = list(model.objects.all())
            answers = {"confirmed": "yes", "post": "yes"}
            for row in chosen:
                answers[f"confirm_{row.pk}"] = str(row)
                answers[f"generation_{row.pk}"] = 1
            page = root.act(path, name, *chosen, follow=True, **answers)
            assert page.status == 200, (model, name)
    assert dump_managed_rows() == before
    assert set(blocked_actions) == {
        "accept_cluster_id",
        "cancel_operation",
        "change_channel",
        "send_test_notification",
        "delete_cluster",
        "discard_token",
        "check_store",
        "pause_operation",
        "set_protected",
        "resume_operation",
        "retry_operation",
        "set_repair_paused",
        "roll_back_member",
        "take_snapshot",
    }


def test_forms_write_nothing_when_actions_are_blocked(root, rows, blocked_actions):
    before = dump_managed_rows()
    for model, _ in admins():
        name = f"admin:clusters_{model._meta.model_name}"
        fields = {"name": "x", "size": 3, "hosts": ["local"], "bootstrap": "static"}
        fields |= {"protocol": "v2", "once": "k"}
        root.post(reverse(f"{name}_add"), key="k", **fields)
        root.post(reverse(f"{name}_add"), key="k", member_url=EXTERNAL_URL, **fields)
        for row in model.objects.all():
            args = [quote(row.pk)]
            sent = {**fields, "hands_off": "on", "post": "yes"}
            sent["anonymous"] = "on"
            root.post(reverse(f"{name}_change", args=args), **sent)
            answers = {f"confirm_{row.pk}": str(row), f"generation_{row.pk}": 1}
            answers["confirm"] = str(row)
            root.post(reverse(f"{name}_delete", args=args), post="yes", **answers)
    assert dump_managed_rows() == before
    assert set(blocked_actions) == {
        "add_external_store",
        "change_cluster",
        "change_store",
        "create_cluster",
        "create_managed_store",
        "delete_cluster",
        "delete_store",
    }


@pytest.mark.parametrize("way", ["delete_model", "delete_queryset"])
@pytest.mark.parametrize(
    ("model", "asked"), [(Cluster, "delete_cluster"), (Store, "delete_store")]
)
def test_django_delete_hooks_call_the_actions_layer(
    root, rows, blocked_actions, way, model, asked
):
    request = RequestFactory().post("/")
    request.user = root.user
    row = model.objects.first()
    subject = row if way == "delete_model" else model.objects.all()
    with pytest.raises(PanelError):
        getattr(admin.site._registry[model], way)(request, subject)
    assert blocked_actions == [asked]


def test_rejection_is_a_message_not_a_server_error(root, rows, blocked_actions):
    operation = Operation.objects.get(cluster_name="b")
    path = reverse("admin:clusters_operation_changelist")
    page = root.act(path, "retry", operation, follow=True)
    assert page.flash_messages == [
        ("error", "“create b: failed”: Actions are blocked.")
    ]
