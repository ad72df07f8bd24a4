"""A finding's notice in a browser."""

import pytest
from playwright.sync_api import expect

from clusters.core.text import say
from clusters.models import Operation
from tests.alert_evaluation import checked_cluster
from tests.browser.test_cluster import PHONE, WIDE
from tests.web.health.test_cluster_warnings import backup_failed


@pytest.mark.parametrize("viewport", [WIDE, PHONE], ids=["wide", "phone"])
def test_details_stay_open_and_the_button_leads_to_the_remedy(tab_with, viewport):
    backup_failed(checked_cluster())
    page = tab_with(viewport=viewport).open("/clusters/a/")
    finding = page.locator("[data-finding=backup_failed]")
    remedy = finding.get_by_text("Take a snapshot now.")
    expect(remedy).to_be_hidden()
    finding.locator("summary").click()
    Operation.objects.update(explanation=say("Another cause.").as_json())
    expect(finding).to_contain_text("Another cause.", timeout=30_000)
    expect(remedy).to_be_visible()
    assert page.evaluate("document.documentElement.scrollWidth") <= viewport["width"]
    finding.get_by_role("link", name="Open the Backups tab").click()
    expect(finding.locator("a.button")).to_have_count(0)
    expect(remedy).to_be_visible()
