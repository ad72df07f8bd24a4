"""The recovery page on phones and desktops, in light and dark themes."""

import pytest

from clusters.models import Operation
from tests.browser.test_pages import TOO_WIDE, worst_contrast
from tests.up.panels import until
from tests.web.backups.test_recovery import PATH, lost, recovered

__all__ = ["lost", "recovered"]

DISPLAYS = {
    "phone": {"viewport": {"width": 390, "height": 844}, "color_scheme": "dark"},
    "desk": {"viewport": {"width": 1280, "height": 900}, "color_scheme": "light"},
    "phone-light": {"viewport": {"width": 390, "height": 844}, "color_scheme": "light"},
    "desk-dark": {"viewport": {"width": 1280, "height": 900}, "color_scheme": "dark"},
}


def open_and_check_layout(tab):
    page = tab.open(PATH)
    width = page.viewport_size["width"]
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    if width < 800:
        assert page.evaluate(TOO_WIDE) == []
    assert worst_contrast(page)[0] >= 4.5
    return page


@pytest.mark.parametrize("display_name", DISPLAYS)
def test_the_button_works_once_the_name_is_typed(tab_with, lost, display_name):
    page = open_and_check_layout(tab_with(**DISPLAYS[display_name]))
    page.locator("[name=accept][value=superseded_may_serve]").check()
    page.get_by_label("Type a to confirm").fill("a")
    page.get_by_role("button", name="Recover a").click()
    until(lambda: Operation.objects.filter(kind="recover").exists())


@pytest.mark.parametrize("display_name", DISPLAYS)
def test_recovery_report_is_readable(tab_with, recovered, display_name):
    page = open_and_check_layout(tab_with(**DISPLAYS[display_name]))
    assert page.get_by_text("the data of etcd1 (keys: 28,100").is_visible()
