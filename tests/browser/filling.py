"""What people do in forms with a plan."""


def open_settings(page):
    """One click shows all that is not asked at first; it may be open already."""
    settings = page.locator("#settings")
    # A plan that arrives just before the click opens it, and the click closes it again.
    while settings.get_attribute("open") is None:
        settings.locator("> summary").click()


def create(page, name):
    """Press the button that names what it creates."""
    page.get_by_role("button", name=f"Create {name}", exact=True).click()


def open_tab(page, title):
    """Go to another tab of the cluster page."""
    page.locator("#cluster-tabs").get_by_role("link", name=title).click()
    page.wait_for_selector(f"#tab-{title.lower()}")
