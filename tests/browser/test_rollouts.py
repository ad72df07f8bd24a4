"""Upgrading the clusters that are selected in the list."""

from playwright.sync_api import expect

from clusters.models import Rollout
from tests import builders


def test_enter_previews_the_chosen_order_and_starts_nothing(tab):
    for number, name in enumerate(("billing", "staging")):
        builders.cluster_row(name, version="3.5.36", first_port=20_000 + 100 * number)
    page = tab.open("/")
    for name in ("billing", "staging"):
        page.get_by_label(f"Select {name} for an upgrade").check()
    page.get_by_role("button", name="Upgrade…").click()
    page.get_by_label("First cluster").select_option("staging")
    page.get_by_label("Version", exact=True).fill("3.6")
    page.get_by_label("Version", exact=True).press("Enter")
    page.wait_for_url("**version=3.6**")
    expect(page.locator("#upgrade-plan dt")).to_have_text(["staging", "billing"])
    assert not Rollout.objects.exists()
