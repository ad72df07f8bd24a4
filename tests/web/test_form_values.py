"""Forms name the unit of each time, report all errors at once, and confirm a save."""

import pytest

from clusters import actions
from clusters.models import AlertRuleOverride, Cluster, MaintenanceWindow
from tests.support import builders

RULE = "/alerts/rules/slow_disk/"


@pytest.fixture
def demo(docker):
    return builders.record_observations(builders.cluster_row("demo", version="3.6.17"))


@pytest.mark.parametrize(
    ("name", "typed", "example"),
    [
        ("hold_seconds", "5", "5 min"),
        ("hold_seconds", "1.5", "1.5 min"),
        ("repeat_seconds", "\uff16\uff10", "60 min"),
        ("threshold", "900", "900 ms"),
    ],
)
def test_a_time_of_a_rule_needs_a_unit(visitor, name, typed, example):
    page = visitor.post(RULE, {name: typed})
    assert page.notes(name) == f"Give the time a unit, such as {example}."
    assert (page.status, AlertRuleOverride.objects.count()) == (422, 0)


def test_zero_and_a_percentage_need_no_unit(visitor):
    visitor.post("/alerts/rules/quota_nearly_full/", hold_seconds="0", threshold="91")
    row = AlertRuleOverride.objects.get()
    assert (row.hold_seconds, row.threshold) == (0, 91)


def test_a_program_still_gives_seconds_as_a_bare_number(ann):
    actions.change_alert_rule(builders.make_actor(ann), "slow_disk", hold_seconds="5")
    assert AlertRuleOverride.objects.get().hold_seconds == 5


def test_the_wait_of_a_rollout_needs_a_unit(visitor, demo):
    page = visitor.get("/rollouts/upgrade/", cluster="demo", version="3.7", observe="5")
    assert "Give the time a unit, such as 5 min." in page.text


def test_the_window_form_reports_every_error_at_once(visitor):
    page = visitor.post("/maintenance-window/", start="x", end="25:00", time_zone="y")
    assert all(page.notes(name) for name in ("days", "start", "end", "time_zone"))
    assert not MaintenanceWindow.objects.exists()


def test_the_defragmentation_form_reports_both_errors_at_once(visitor, demo):
    page = visitor.post("/clusters/demo/auto-defragment/", percent="0", min_size="x")
    assert all(page.notes(name) for name in ("percent", "min_size"))


def test_saving_and_removing_a_window_is_confirmed(visitor, demo):
    path = "/clusters/demo/maintenance-window/"
    saved = visitor.post(path, days="sat", start="1:00", end="2:00", time_zone="UTC")
    assert "Maintenance window saved." in visitor.get(saved.redirect_url).text
    removed = visitor.post(path, remove="")
    assert "Maintenance window removed." in visitor.get(removed.redirect_url).text


@pytest.mark.parametrize(
    ("mode", "typed", "shown"),
    [
        ("periodic", "30", "30 hours"),
        ("revision", "30", "30 revisions"),
        ("periodic", "30m", "30m"),
    ],
)
def test_a_retention_is_previewed_with_its_unit(visitor, demo, mode, typed, shown):
    Cluster.objects.update(options={"auto_compaction_retention": "1"})
    options = {
        "options.auto_compaction_mode": mode,
        "options.auto_compaction_retention": typed,
    }
    page = visitor.get("/clusters/demo/options/", **options)
    assert f"1 hour → {shown}" in page.root.id("setting-changes").text
    assert f"auto-compaction: {shown}" in visitor.preview(**options).text
