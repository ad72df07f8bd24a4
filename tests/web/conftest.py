"""Test client that parses pages and submits forms without JavaScript."""

import pytest
from django.test import Client
from django.utils import timezone

from clusters.models import Observation
from tests.web.markup import parse


class Page:
    """Parsed response: status, redirect target and HTML tree."""

    def __init__(self, response):
        self.status = response.status_code
        self.redirect_url = response.headers.get("Location", "")
        self.headers = response.headers
        self.html = response.content.decode()

    @property
    def root(self):
        return parse(self.html)

    @property
    def text(self):
        return self.root.text

    def notes(self, field):
        """Return the messages shown beside a field."""
        return self.root.id(f"notes-{field}").text

    @property
    def answers(self):
        """The data that a browser would submit for the create form as rendered."""
        return self.answers_of(self.root.one("form", action="/clusters/new/"))

    @staticmethod
    def answers_of(form):
        sent = {}
        for element in form.walk():
            name, kind = element.get("name"), element.get("type")
            if element.tag == "input" and kind in {"radio", "checkbox"}:
                if element.has("checked") and not element.has("disabled"):
                    sent.setdefault(name, []).append(element.get("value") or "on")
            elif element.tag == "input" and kind != "submit":
                sent.setdefault(name, []).append(element.get("value"))
            elif element.tag == "select":
                chosen = [o for o in element.all("option") if o.has("selected")]
                sent[name] = [(chosen or element.all("option"))[0].get("value")]
        sent.pop("csrfmiddlewaretoken", None)
        return sent


class Visitor:
    """Browser stand-in that runs no JavaScript."""

    def __init__(self, user=None):
        self.user = user
        self.client = Client()
        if user:
            self.client.force_login(user)

    def get(self, path, **query):
        return Page(self.client.get(path, query))

    def post(self, path, answers=None, **changes):
        return Page(self.client.post(path, {**(answers or {}), **changes}))

    def answers(self, **changes):
        """Return the create form's initial data with `changes` applied."""
        return {**self.get("/clusters/new/").answers, **changes}

    def create(self, **changes):
        return self.post("/clusters/new/", self.answers(**changes))

    def preview(self, **changes):
        return self.post("/clusters/new/preview/", self.answers(**changes))


@pytest.fixture
def freeze_at_check(monkeypatch):
    """Return a function that freezes time at the subject's last health check."""

    def stand_still(**subject):
        moment = Observation.objects.get(**subject).seen_at
        monkeypatch.setattr(timezone, "now", lambda: moment)

    return stand_still


@pytest.fixture
def visitor(ann):
    return Visitor(ann)


@pytest.fixture
def anonymous_visitor(db):
    return Visitor()
