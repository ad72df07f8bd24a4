"""Pages show and read times in the browser's time zone."""

from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect

from clusters.core.text import say
from clusters.models import Event, StateTransition
from clusters.models.audit import AuditEntry
from tests.browser.fake_operation import FakeOperation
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
