"""Helpers for forms that show a plan preview."""


def open_settings(page):
    """Expand the settings section unless it is already open."""
    settings = page.locator("#settings")
    # A plan arriving just before the click can open it, and the click then closes it.
    while settings.get_attribute("open") is None:
        settings.locator("> summary").click()


def decline_tls(page):
    """Clear the TLS switch, for a test that talks plain HTTP to the members."""
    page.get_by_label("Mutual TLS").uncheck()


def create(page, name):
    """Click the "Create NAME" button."""
    page.get_by_role("button", name=f"Create {name}", exact=True).click()


def open_tab(page, title):
    """Go to another tab of the cluster page."""
    page.locator("#cluster-tabs").get_by_role("link", name=title).click()
    page.wait_for_selector(f"#tab-{title.lower()}")
