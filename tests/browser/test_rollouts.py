"""The pages that upgrade several clusters and that apply a file."""

from playwright.sync_api import expect

from clusters.models import Rollout, SnapshotSchedule
from tests.support import builders


def test_enter_previews_the_chosen_order_and_starts_nothing(tab):
    for number, name in enumerate(("billing", "staging")):
        builders.cluster_row(name, version="3.5.36", first_port=20_000 + 100 * number)
    page = tab.open("/")
    page.click("#list-menu summary")
    page.get_by_role("link", name="Upgrade clusters…").click()
    page.wait_for_load_state()
    for name in ("billing", "staging"):
        page.get_by_role("checkbox", name=f"{name} 3.5.36").check()
    names = page.locator("#rollout-plan tbody th")
    page.get_by_label("First cluster").select_option("staging")
    expect(names).to_have_text(["staging", "billing"])
    page.get_by_label("Version", exact=True).select_option("3.6")
    page.get_by_label("How long each cluster").press("Enter")
    expect(page.locator("#rollout-plan")).not_to_contain_text("Upgrade to 3.7")
    page.get_by_role("button", name="Select all or none").click()
    expect(names).to_have_count(0)
    assert not Rollout.objects.exists()


def test_a_chosen_file_is_shown_planned_and_started(tab):
    shop = builders.cluster_row("shop")
    SnapshotSchedule.objects.create(cluster=shop, continuous=True)
    page = tab.open("/rollouts/apply/")
    text = "clusters:\n- {name: shop, snapshots: {hours: 5, continuous: false}}\n"
    file = {"name": "a.yaml", "mimeType": "text/yaml", "buffer": text.encode("utf-16")}
    page.get_by_label("A YAML or JSON file").set_input_files(file)
    expect(page.get_by_label("Definitions")).to_have_value(text)
    page.get_by_label("I accept").check()
    page.get_by_label("Definitions").fill(text.replace("5", "6"))
    expect(page.locator("#rollout-plan")).to_contain_text("snapshots.hours: 1 → 6")
    expect(page.get_by_label("I accept")).not_to_be_checked()
    page.get_by_label("I accept").check()
    page.get_by_role("button", name="Start this plan").click()
    expect(page.locator("#rollout")).to_contain_text("Change the snapshot schedule")
