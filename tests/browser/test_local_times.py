"""Pages show and read times in the browser's time zone."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect

from clusters.core.text import say
from clusters.models import Alert, Event, Silence, StateTransition
from clusters.models.audit import AuditEntry
from tests.browser.fake_operation import FakeOperation
from tests.support.alerts.stored_alerts import store_alert
from tests.web.test_cluster_tabs import cluster

__all__ = ["cluster"]


@pytest.mark.parametrize(
    ("zone", "winter", "summer"),
    [
        ("UTC", "2026-01-31 20:00:00 UTC", "2026-07-31 20:00:00 UTC"),
        ("Europe/London", "2026-01-31 20:00:00 UTC", "2026-07-31 21:00:00 UTC+1"),
        ("Asia/Shanghai", "2026-02-01 04:00:00 UTC+8", "2026-08-01 04:00:00 UTC+8"),
        (
            "America/St_Johns",
            "2026-01-31 16:30:00 UTC-3:30",
            "2026-07-31 17:30:00 UTC-2:30",
        ),
    ],
)
def test_a_page_and_its_updates_are_local(tab_with, cluster, zone, winter, summer):
    def record(month):
        at = datetime(2026, month, 31, 20, tzinfo=UTC)
        StateTransition.objects.create(cluster=cluster, status="degraded", at=at)

    StateTransition.objects.all().delete()
    record(1)
    page = tab_with(timezone_id=zone).open("/clusters/demo/activity/")
    times = page.locator("#transitions time")
    expect(times).to_have_text([winter])

    record(7)

    expect(times).to_have_text([summer, winter])
    expect(times.last).to_have_attribute("title", "2026-01-31 20:00:00 UTC")


@pytest.mark.parametrize(
    ("has_script", "start", "end"),
    [
        (True, "2026-02-01T04:10", "2026-02-01T04:30"),
        (False, "2026-01-31T20:10", "2026-01-31T20:30"),
    ],
)
def test_the_audit_log_filters_by_time_of_day(tab_with, ann, has_script, start, end):
    for minute in (0, 20, 40):
        at = datetime(2026, 1, 31, 20, minute, tzinfo=UTC)
        AuditEntry.objects.create(user_id=ann.pk, at=at, target=f"/minute/{minute}")
    tab = tab_with(timezone_id="Asia/Shanghai", java_script_enabled=has_script)
    page = tab.open("/audit/")
    zone = "UTC+8" if has_script else "UTC"

    page.get_by_label(f"Start ({zone})").fill(start)
    page.get_by_label(f"End ({zone})").fill(end)
    page.get_by_role("button", name="Show", exact=True).click()

    expect(page.locator(".audit tbody tr")).to_have_count(1)
    expect(page.locator(".audit tbody")).to_contain_text("/minute/20")
    expect(page.get_by_label(f"Start ({zone})")).to_have_value(start)


def test_an_alert_is_local_on_pages_and_in_utc_over_rest(tab_with, cluster):
    at = "2026-01-31 20:00"
    tab = tab_with(timezone_id="Europe/Berlin")
    page = tab.open("/alerts/")
    store_alert()
    cause = say("{key} at {when} UTC.", key=f"/{at} UTC", when=at)
    Alert.objects.update(cause=cause.as_json())

    local = f"/{at} UTC at 2026-01-31 21:00 UTC+1."
    expect(page.locator("#alert-list")).to_contain_text(local)
    assert str(cause) in page.request.get(f"{tab.web.url}/api/v1/alerts/").text()


@pytest.mark.parametrize("locale", ["en-US", "zh-CN"])
def test_the_admin_site_is_local(tab_with, ann, locale):
    ann.is_staff = ann.is_superuser = True
    ann.date_joined = datetime(2026, 1, 31, 20, tzinfo=UTC)
    ann.save()
    tab = tab_with(timezone_id="Asia/Shanghai", locale=locale)
    tab.page.goto(f"{tab.web.url}/admin/auth/user/{ann.pk}/change/")
    joined = tab.page.locator(".field-date_joined")
    expect(joined).to_contain_text("2026-02-01 04:00:00 UTC+8")


def test_a_silence_ends_at_a_local_time(tab_with):
    day = datetime.now(UTC).date() + timedelta(days=3)
    page = tab_with(timezone_id="Asia/Shanghai").open("/alerts/silences/new/")
    page.get_by_text("Start and end time").click()
    page.get_by_label("End (UTC+8)").fill(f"{day}T18:00")
    page.get_by_role("button", name="Create silence").click()
    page.get_by_role("button", name="Silence all alerts").click()

    expect(page.get_by_text(f"ends at {day} 18:00 UTC+8.")).to_be_visible()
    assert Silence.objects.get().ends_at.hour == 10
    expect(page.locator("#silences time").last).to_have_text(f"{day} 18:00 UTC+8")


def test_the_log_of_an_operation_is_local(tab_with, docker):
    running = FakeOperation()
    running.say(say("taken at {when} UTC", when="2026-07-31 20:00:00"))
    Event.objects.update(at=datetime(2026, 7, 31, 20, tzinfo=UTC))
    page = tab_with(timezone_id="Europe/Berlin").open(running.path)
    lines = page.locator("#log li")
    expect(lines).to_have_text(["22:00:00.000taken at 2026-07-31 22:00:00 UTC+2"])
    expect(page.locator("#log-title")).to_have_text("Log UTC+2")

    due = "2026-01-31 20:00"
    running.say(say("{key} at {when} UTC", key=f"/{due} UTC", when=due), "done")

    expect(lines.nth(1)).to_contain_text(f"/{due} UTC at 2026-01-31 21:00 UTC+1")
    expect(lines.last).to_contain_text("done")
    local = Event.objects.latest("number").at.astimezone(ZoneInfo("Europe/Berlin"))
    expect(lines.last.locator("time")).to_contain_text(f"{local:%H:%M:%S}")
