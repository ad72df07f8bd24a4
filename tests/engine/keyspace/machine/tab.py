"""A browser tab without scripts, which only follows links and submits forms."""

from urllib.parse import urljoin

from tests.web.conftest import Page
from tests.web.markup import parse


class Tab:
    """The page that a test client last received."""

    def __init__(self, client, url):
        self.client, self.url = client, url
        self._show(client.get(url, follow=True))

    def links(self, text):
        return [link for link in self.page.all("a") if link.text == text]

    def follow(self, link):
        """Open a link, given as an element or by its text, in a new tab."""
        if isinstance(link, str):
            assert self.links(link), f"no link {link!r} in: {self.page.text}"
            link = self.links(link)[0]
        return Tab(self.client, urljoin(self.url, link["href"]))

    def buttons(self, start):
        found = self.page.all("button", type="submit")
        return [b for b in found if b.text.startswith(start) and not b.has("disabled")]

    def boxes(self, name):
        """Return the values of the checkboxes with this name."""
        found = self.page.all("input", type="checkbox", name=name)
        return [box.get("value", "on") for box in found]

    def submit(self, start, **typed):
        """Change the given fields, and press the last button whose text starts so."""
        assert self.buttons(start), f"no button {start!r} in: {self.page.text}"
        form = button = self.buttons(start)[-1]
        while form.tag != "form":
            form = form.parent
        assert all(self.page.all(name=name) for name in typed if typed[name])
        data = Page.answers_of(form) | typed
        if button.has("name"):
            data[button["name"]] = button.get("value")
        self.url = urljoin(self.url, form.get("action"))
        self._show(self.client.post(self.url, data, follow=True))
        return self

    def _show(self, response):
        for url, _status in response.redirect_chain:
            self.url = urljoin(self.url, url)
        self.page = parse(response.text).one("main")
