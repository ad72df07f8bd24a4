"""History and observation models are read-only in the admin site."""

import re

import pytest
from django.contrib import admin
from django.contrib.admin.utils import quote
from django.urls import reverse
from django.utils.html import strip_tags

from clusters.models import (
    Cluster,
    Event,
    Installation,
    Member,
    Observation,
    Operation,
    PortLease,
    PreflightCheck,
    StepRecord,
)
from tests.admin.conftest import LIST

READ_ONLY = (
    PreflightCheck,
    Event,
    Installation,
    Member,
    Observation,
    Operation,
    PortLease,
    StepRecord,
)


def url(model, what, *args):
    return reverse(f"admin:clusters_{model._meta.model_name}_{what}", args=args)


@pytest.fixture
def rows(idle):
    """Create one row of each read-only model."""
    cluster = idle()
    Installation.get_id()
    PreflightCheck.objects.create(
        spec=cluster.to_spec().as_json(),
        state="done",
        lines=[
            {
                "code": "port_busy",
                "level": "block",
                "text": {"text": "Port {port} is taken.", "params": {"port": 1}},
            }
        ],
    )
    Observation.keep("healthy", {"serving": 3}, cluster=cluster)
    Observation.keep("started", {}, member=cluster.members.first())
    StepRecord.objects.create(
        operation=Operation.objects.get(),
        seq=1,
        kind="check_host",
        target="local",
        host="local",
    )


@pytest.mark.parametrize("model", READ_ONLY)
def test_model_can_be_listed_searched_and_viewed(model, root, rows):
    assert root.get(url(model, "changelist")).status == 200
    assert root.get(url(model, "changelist"), q="a").status == 200
    for row in model.objects.all():
        assert root.get(url(model, "change", quote(row.pk))).status == 200


@pytest.mark.parametrize("model", READ_ONLY)
def test_superuser_cannot_add_change_or_delete_rows(model, root, rows):
    row = model.objects.first()
    before = list(model.objects.order_by("pk").values())
    assert root.get(url(model, "add")).status == 403
    assert root.post(url(model, "add"), name="x").status == 403
    assert root.post(url(model, "change", quote(row.pk)), name="x").status == 403
    assert root.post(url(model, "delete", quote(row.pk)), post="yes").status == 403
    root.act(url(model, "changelist"), "delete_selected", row, post="yes")
    assert list(model.objects.order_by("pk").values()) == before


@pytest.mark.parametrize("model", [*READ_ONLY, Cluster])
def test_viewing_requires_the_view_permission(model, staff, rows):
    sam = staff()
    row = model.objects.first()
    assert sam.get(url(model, "changelist")).status == 403
    assert sam.get(url(model, "change", quote(row.pk))).status == 403


def test_view_permission_does_not_allow_cluster_changes(staff, rows):
    sam = staff("view_cluster")
    cluster = Cluster.objects.get()
    page = sam.get(url(Cluster, "change", cluster.pk))
    assert page.status == 200
    assert 'type="submit"' not in page.html.split('id="cluster_form"')[1]
    path = url(Cluster, "change", cluster.pk)
    assert sam.post(path, hands_off="on").status == 403
    assert sam.get(url(Cluster, "add")).status == 403
    assert sam.get(url(Cluster, "delete", cluster.pk)).status == 403
    assert 'name="action"' not in sam.get(url(Cluster, "changelist")).html


def test_check_page_shows_its_results(root, rows):
    page = root.get(url(PreflightCheck, "change", PreflightCheck.objects.get().pk))
    assert "block port_busy: Port 1 is taken." in page.text


def test_models_are_registered_in_the_admin_site():
    shown = {model.__name__ for model in admin.site._registry}
    assert {model.__name__ for model in READ_ONLY} <= shown
    assert {"Cluster", "Host", "ApiToken", "User", "Group"} <= shown


def test_external_text_is_escaped(root, rows):
    Observation.objects.filter(cluster__isnull=False).update(
        facts={"what": {"text": "<img src=x onerror=alert(1)>", "params": {}}}
    )
    for row in Observation.objects.all():
        assert "<img" not in root.get(url(Observation, "change", row.pk)).html
    cluster = Cluster.objects.get()
    assert "<img src=x" not in root.get(url(Cluster, "change", cluster.pk)).html


@pytest.mark.parametrize("name", ["cluster", "operation", "steprecord"])
def test_every_filter_link_has_a_label(root, ask, name):
    ask()
    page = root.get(reverse(f"admin:clusters_{name}_changelist"))
    filters = page.html.split('id="changelist-filter"')[1].split("</search>")[0]
    links = re.findall(r"<a [^>]*>(.*?)</a>", filters, re.DOTALL)
    assert links
    assert all(strip_tags(link).strip() for link in links)


def test_empty_filter_value_matches_rows_without_a_value(root, idle):
    idle("shop")
    assert "shop" in root.get(LIST, serves="").text
    assert "shop" not in root.get(LIST, serves="v2").text
