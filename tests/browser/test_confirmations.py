"""A confirmation runs the plan shown on the page, with or without JavaScript."""

import pytest
from playwright.sync_api import expect

from clusters.models import Operation
from tests.web.test_confirmations import DEMO, demo

__all__ = ["demo"]

pytestmark = pytest.mark.guarantee


def confirm(page, button):
    page.get_by_role("button", name=button).click()
    page.wait_for_url("**/operations/*/", wait_until="commit")
    return Operation.objects.get().request


def test_the_plan_and_the_button_follow_the_chosen_size(tab, demo):
    page = tab.open(f"{DEMO}resize/")
    page.route("**/*part=live", lambda route: route.abort())
    page.locator("label.choice", has_text="1 member").click()
    expect(page.get_by_role("button", name="Resize to 5")).to_be_disabled()
    page.unroute("**/*part=live")
    expect(page.locator("#setting-changes")).to_contain_text("3 → 1")
    assert confirm(page, "Resize to 1")["size"] == 1


def test_without_scripts_the_new_plan_is_shown_first(tab_with, demo):
    page = tab_with(java_script_enabled=False).open(f"{DEMO}resize/")
    page.locator("label.choice", has_text="1 member").click()
    page.get_by_role("button", name="Resize to 5").click()
    expect(page.get_by_role("alert")).to_contain_text("Nothing was changed")
    assert not Operation.objects.exists()
    assert confirm(page, "Resize to 1")["size"] == 1


def test_latest_quota_is_submitted_and_a_typo_keeps_the_checkbox(tab, demo):
    page = tab.open(f"{DEMO}options/")
    quota = page.get_by_label("--quota-backend-bytes")
    quota.fill("32MiB")
    page.get_by_label("pause and let me decide").check()
    quota.fill("128 MX")
    expect(quota).to_have_attribute("aria-invalid", "true")
    quota.fill("128 MB")
    quota.press("Enter")
    expect(page.locator("#setting-changes")).to_contain_text("default → 128 MiB")
    assert not Operation.objects.exists()
    request = confirm(page, "Change the options")
    assert request["options_then"] == {"quota_backend_bytes": 128 * 1024**2}
    assert request["pause_on_failure"]
