"""Read the text that a real panel's pages offer for copying."""

import requests

from tests.scenarios.panels import RESPONSE_SECONDS, PanelClient
from tests.support.environment.prepared import PASSWORD
from tests.web.markup import Element, parse


def read_blocks(
    driven: PanelClient, path: str, posted: dict[str, str] | None = None
) -> dict[str, str]:
    """Return the text of each block that can be copied, by its ID.

    With `posted`, they are those of the response to that form.
    """
    base = f"http://127.0.0.1:{driven.panel.port}"
    with requests.Session() as browser:
        browser.get(f"{base}/accounts/login/", timeout=RESPONSE_SECONDS)
        form = {"username": "admin", "password": PASSWORD}
        form["csrfmiddlewaretoken"] = browser.cookies["csrftoken"]
        browser.post(f"{base}/accounts/login/", form, timeout=RESPONSE_SECONDS)
        token = {"csrfmiddlewaretoken": browser.cookies["csrftoken"]}
        method, data = ("POST", posted | token) if posted else ("GET", None)
        page = browser.request(
            method, f"{base}{path}", data=data, timeout=RESPONSE_SECONDS
        )
    page.raise_for_status()
    return {block.get("id"): _text(block) for block in parse(page.text).all("pre")}


def _text(element: Element) -> str:
    return "".join(c if isinstance(c, str) else _text(c) for c in element.children)
