"""Theme and language preferences, stored in the browser."""

import pytest


def theme(page):
    return page.root.one("html")["data-theme"]


def test_default_theme_follows_the_system(visitor):
    assert theme(visitor.get("/")) == "auto"


@pytest.mark.parametrize("subnet_site", ["light", "dark", "auto"])
def test_a_theme_is_chosen_from_any_page(visitor, subnet_site):
    """The form has three buttons; CSS shows the one that changes the theme."""
    form = visitor.get("/hosts/").root.one("form", action="/theme/")
    assert form.one("button", value=subnet_site)
    response = visitor.post("/theme/", theme=subnet_site, next="/hosts/")
    assert response.redirect_url == "/hosts/"
    assert theme(visitor.get("/hosts/")) == subnet_site


def test_invalid_theme_is_ignored(visitor):
    visitor.post("/theme/", theme='"><script>')
    assert theme(visitor.get("/")) == "auto"
    visitor.client.cookies["theme"] = "purple"
    assert theme(visitor.get("/")) == "auto"


def test_anonymous_user_can_choose_a_theme(anonymous_visitor):
    anonymous_visitor.post("/theme/", theme="dark", next="/accounts/login/")
    assert theme(anonymous_visitor.get("/accounts/login/")) == "dark"


def test_the_language_is_switched_from_any_page(visitor):
    button = visitor.get("/").root.one("button", name="language")
    assert (button["value"], "简体中文" in button.text) == ("zh-hans", True)
    visitor.post("/i18n/setlang/", language="zh-hans", next="/")
    page = visitor.get("/")
    assert page.root.one("html")["lang"] == "zh-Hans"
    assert page.root.one("button", name="language")["value"] == "en"
