"""Live updates of the create form: plan, errors, warnings and host checks."""

import pytest
from playwright.sync_api import expect

from clusters.core.preflight import PreflightLevel, PreflightResult
from clusters.core.text import say
from clusters.models import Cluster, Operation, PreflightCheck
from tests.browser.form_helpers import create, open_settings
from tests.support import builders
from tests.up.panels import until

pytestmark = pytest.mark.usefixtures("web", "docker")

# Must match the delays in the page's script.
TYPING_DELAY_MS = 300
CHECK_DELAY_MS = 1000


class CheckRequestDropper:
    """Route handler that aborts a set number of host check requests and counts them."""

    def __init__(self, page):
        self.page = page
        self.left = self.lost = 0
        page.route("**/clusters/new/check/**", self.handle)

    def goes_on(self):
        """Let Playwright process events, which it does only during a call to the
        page.
        """
        return self.page.evaluate("true")

    def handle(self, route):
        if not self.left:
            route.continue_()
            return
        self.left -= 1
        self.lost += 1
        route.abort()


class PreviewGate:
    """Route handler that holds preview requests until released and counts host
    checks.
    """

    def __init__(self, page):
        self.page = page
        self.held = []
        self.looks = 0
        page.route("**/clusters/new/preview/", self.handle)
        page.route("**/clusters/new/check/", self.count)

    def handle(self, route):
        self.held.append(route)

    def count(self, route):
        self.looks += 1
        route.continue_()

    def let_go(self):
        until(lambda: self.page.evaluate("true") and self.held)
        self.held.pop().continue_()


@pytest.fixture
def page(tab):
    return tab.open("/clusters/new/")


@pytest.fixture
def paused_page(tab):
    """Return the page after its first host check, with its clock paused."""
    tab.page.clock.install()
    page = tab.open("/clusters/new/")
    page.clock.pause_at(page.evaluate("Date.now()") + 60_000)

    def has_looked():
        page.clock.run_for(CHECK_DELAY_MS)  # the script may only now schedule its check
        return PreflightCheck.objects.exists()

    until(has_looked)
    return page


def plan(page):
    return page.locator("#plan")


def test_plan_updates_while_typing(page):
    expect(plan(page)).to_contain_text("cluster-1-net")
    page.fill("#id_name", "orders")
    expect(plan(page)).to_contain_text("orders-net")
    page.get_by_text("5 members").click()
    expect(plan(page)).to_contain_text("5 members of etcd 3.7.4, survives 2 failures")
    assert not Cluster.objects.exists()


def test_the_plan_has_each_option_on_its_own_line(page):
    option = plan(page).get_by_text("auto_compaction_mode=")
    expect(option).to_have_css("display", "block")


def test_field_error_appears_while_typing(page):
    page.fill("#id_name", "Not Good")
    notes = page.locator("#notes-name")
    expect(notes).to_contain_text("a-z, 0-9 and hyphens")
    expect(notes).to_have_attribute("aria-live", "polite")
    expect(page.locator("#id_name")).to_have_attribute("aria-invalid", "true")
    expect(plan(page)).to_contain_text("To see the plan, fix: Name")
    page.fill("#id_name", "good")
    expect(notes).to_have_text("")
    expect(page.locator("#id_name")).not_to_have_attribute("aria-invalid", "true")


def test_updates_do_not_interrupt_typing(page):
    field = page.locator("#id_name")
    field.fill("")
    field.press_sequentially("slowly-typed-name", delay=90)
    expect(plan(page)).to_contain_text("slowly-typed-name-net")
    expect(field).to_have_value("slowly-typed-name")
    expect(field).to_be_focused()


def test_even_size_requires_accepting_the_warning(page):
    page.get_by_text("Even sizes").click()
    page.get_by_text("4 members").click()
    box = page.get_by_label("I accept: the cluster has an even number")
    expect(box).not_to_be_checked()
    expect(plan(page)).to_contain_text("Accept this warning to continue: Members")
    box.check()
    expect(plan(page)).not_to_contain_text("Accept this warning")
    expect(box).to_be_checked()
    create(page, "cluster-1")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Cluster.objects.get().accepted == ["size_even"]


def test_versions_follow_the_chosen_host(page):
    builders.host_row("local", "process", versions=("3.5.36",))
    page.reload(wait_until="domcontentloaded")
    page.wait_for_selector("html.scripted")
    open_settings(page)
    page.select_option("#id_version", "3.6.17")
    page.get_by_role("checkbox", name="docker").uncheck()
    page.get_by_role("checkbox", name="local").check()
    expect(page.locator("#notes-version")).to_contain_text(
        "etcd 3.6.17 is not available on local"
    )
    expect(page.locator("#id_version")).to_have_value("3.6.17")
    page.select_option("#id_version", "3.5.36")
    expect(plan(page)).to_contain_text("of etcd 3.5.36")
    expect(plan(page)).to_contain_text("https://127.0.0.1:23801")


def test_hosts_are_checked_when_typing_stops(page):
    page.fill("#id_name", "orders")
    check = until(lambda: PreflightCheck.objects.filter(spec__name="orders").first())
    check_section = page.locator("#check")
    expect(check_section).to_contain_text("Checking the hosts")
    finding = PreflightResult(
        code="disk_low",
        level=PreflightLevel.BLOCK,
        text=say("Only 3 MB are free."),
        advice=say("Make room."),
    )
    PreflightCheck.objects.filter(pk=check.pk).update(
        state="done", lines=[finding.as_json()]
    )
    expect(check_section).to_contain_text("The hosts are not ready")
    expect(check_section).to_contain_text("Only 3 MB are free. Make room.")
    known = set(PreflightCheck.objects.values_list("pk", flat=True))
    page.get_by_role("button", name="Check again").click()
    until(
        lambda: PreflightCheck.objects.filter(spec__name="orders").exclude(pk__in=known)
    )


def test_host_check_survives_dropped_requests(page):
    dropper = CheckRequestDropper(page)
    dropper.left = 2
    page.fill("#id_name", "orders")
    begun = PreflightCheck.objects.filter(spec__name="orders")
    check = until(lambda: dropper.goes_on() and begun.first())
    assert dropper.lost == 2
    check_section = page.locator("#check")
    expect(check_section).to_contain_text("Checking the hosts")
    dropper.left = 2
    until(lambda: dropper.goes_on() and dropper.lost == 4)
    PreflightCheck.objects.filter(pk=check.pk).update(state="done")
    expect(check_section).not_to_contain_text("Checking the hosts")
    assert begun.count() == 1


def test_half_typed_plan_is_never_checked(paused_page):
    """Typing resumes before the check, then before the preview; the last preview is
    slow.
    """
    page, gate = paused_page, PreviewGate(paused_page)
    page.fill("#id_name", "ord")
    page.clock.run_for(TYPING_DELAY_MS)
    gate.let_go()
    expect(plan(page)).to_contain_text("ord-net")
    page.clock.run_for(CHECK_DELAY_MS - TYPING_DELAY_MS / 2)
    page.fill("#id_name", "orders")
    page.clock.run_for(TYPING_DELAY_MS)
    page.fill("#id_name", "orders-2")
    gate.let_go()
    expect(plan(page)).to_contain_text("orders-net")
    page.clock.run_for(TYPING_DELAY_MS)
    page.clock.run_for(CHECK_DELAY_MS)
    gate.let_go()
    expect(plan(page)).to_contain_text("orders-2-net")
    assert gate.looks == 0
    page.clock.run_for(CHECK_DELAY_MS)
    begun = PreflightCheck.objects.filter(spec__name="orders-2")
    until(lambda: page.evaluate("true") and begun.exists())
    assert gate.looks == 1


def test_double_click_creates_one_operation(page):
    page.fill("#id_name", "orders")
    page.get_by_role("button", name="Create orders").dblclick()
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Operation.objects.count() == 1


def test_enter_submits_the_latest_input(page):
    page.fill("#id_name", "hasty")
    page.keyboard.press("Enter")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")
    assert Cluster.objects.get().name == "hasty"


def test_changed_plan_is_reported_and_input_is_kept(page, ann):
    open_settings(page)
    page.fill("#id_cluster_token", "keep-me")
    page.fill("#id_name", "orders")
    expect(plan(page)).to_contain_text("orders-net")
    builders.cluster_row("neighbour", first_port=23_791)
    create(page, "orders")
    alert = page.locator("#refused")
    expect(alert).to_contain_text("The plan has changed")
    expect(alert).to_be_focused()
    expect(page.locator("#id_cluster_token")).to_have_value("keep-me")
    create(page, "orders")
    page.wait_for_url("**/operations/**", wait_until="domcontentloaded")


def test_hosts_that_appear_later_are_offered_without_a_reload(tab, web):
    from clusters.models import Host

    Host.objects.all().delete()
    page = tab.open("/clusters/new/")
    expect(page.locator("#host-choice")).to_contain_text("No hosts yet")
    builders.host_row()
    page.get_by_role("checkbox", name="docker").check()
    expect(plan(page)).to_contain_text("3 members of etcd")


def test_theme_change_keeps_the_input(page):
    page.fill("#id_name", "orders")
    with page.expect_response("**/theme/"):
        page.get_by_role("button", name="Switch to dark theme").click()
    expect(page.locator("html")).to_have_attribute("data-theme", "dark")
    with page.expect_response("**/theme/"):
        page.get_by_role("button", name="Use the system's theme").click()
    expect(page.locator("html")).to_have_attribute("data-theme", "auto")
    expect(page.locator("#id_name")).to_have_value("orders")
    page.reload(wait_until="domcontentloaded")
    expect(page.locator("html")).to_have_attribute("data-theme", "auto")
