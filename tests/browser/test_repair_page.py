"""The page with an external cluster's repair commands, in Chromium."""

import re
from dataclasses import replace

import pytest
from playwright.sync_api import expect

from clusters.core.observed import NO_LEADER
from tests.engine.external.surveys import answers_of, check_with

NAMES = ("cp1", "cp2", "cp3")
PATH = "/clusters/a/repair-commands/"


def lose(count):
    """Check the cluster with all members, and then without the last `count`."""
    check_with("a", answers_of(NAMES, 3))
    answers = answers_of(NAMES, 3 - count, count)
    if count > 1:
        report = replace(answers[0].report, linearizable=False, error=NO_LEADER)
        answers[0] = replace(answers[0], report=report)
    check_with("a", answers)


def download(page):
    with page.expect_download() as started:
        page.get_by_role("button", name="Download").click()
    return started.value.path().read_text()


def test_download_has_the_command_and_the_data_directory_that_was_just_typed(tab):
    lose(1)
    page = tab.open(PATH)
    page.locator("#choices > summary").click()
    page.get_by_label("Data directory", exact=True).fill("/srv/typed")
    text = download(page)
    assert "DATA=/srv/typed\n" in text
    assert page.locator("#repair-command").text_content() in text


@pytest.mark.parametrize(
    ("count", "who", "section"),
    [
        (1, "cp3 is down.", "Replace the member"),
        (2, "cp2, cp3 are down.", "Restore the data"),
    ],
)
def test_page_begins_with_the_cure_and_folds_the_rest(tab, count, who, section):
    lose(count)
    page = tab.open(PATH)
    expect(page.locator("#incident-summary")).to_contain_text(f"{who} The likeliest")
    expect(page.locator("#repair-command")).to_be_in_viewport()
    expect(page.locator("#compare-1")).to_be_visible()
    expect(page.locator("#id_installer")).to_be_hidden()
    if count == 2:
        expect(page.get_by_text("The panel has no backup")).to_be_visible()

    titles = page.locator(".manual-step h3").all_text_contents()
    assert titles == re.findall(r"^\d+\. .*", download(page), re.MULTILINE)
    expect(page.locator("#step-add-1")).to_be_hidden()
    page.locator("summary", has_text=section).click()
    expect(page.locator("#add-1-1")).to_be_visible()


def test_a_script_can_be_copied(tab_with):
    lose(1)
    page = tab_with(permissions=["clipboard-read", "clipboard-write"]).open(PATH)
    step = page.locator("#step-compare")
    expect(step.locator(".label")).to_have_text("On a machine with etcdpanel:")
    step.get_by_role("button", name="Copy").click()
    expect(step.get_by_role("button")).to_have_text("Copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    assert copied.startswith("etcdpanel diagnose --compare ")


def test_the_state_is_live_but_the_steps_change_only_on_request(tab):
    lose(1)
    page = tab.open(f"{PATH}?installer=debian&member=cp3")
    steps, again = (
        page.locator(".restore-commands"),
        page.get_by_role("link", name="Get the steps again"),
    )
    before = steps.text_content()
    with page.expect_response(re.compile("part=live")) as polled:
        pass
    assert "Get the steps again" not in polled.value.text()

    lose(2)
    expect(page.locator("#incident-summary")).to_contain_text("cp2, cp3 are down.")
    assert steps.text_content() == before
    again.click()
    expect(page.locator("h1")).to_have_text("Bring back the quorum")
    assert page.url.endswith(f"{PATH}?installer=debian")

    lose(0)
    expect(page.locator("#incident-summary")).to_contain_text("shows nothing")
    expect(page.locator("#members")).to_contain_text("leader")


def test_the_data_to_keep_is_chosen_from_the_step_or_refused_in_the_form(tab):
    lose(1)
    page = tab.open(PATH)
    page.get_by_role("link", name="Get those steps").click()
    expect(page.locator("h1")).to_have_text("Keep the data of cp3")
    expect(page.locator("#repair-command")).to_contain_text("--keep=cp3")
    expect(page.locator("#id_keep")).to_have_value("cp3")

    page = tab.open(f"{PATH}?keep=nobody")
    expect(page.locator("#notes-keep p")).to_be_visible()
    expect(page.locator("#notes-keep")).to_contain_text("Choose one of: cp1, cp2, cp3.")
    expect(page.locator("#incident-summary")).to_contain_text("cp3 is down.")
