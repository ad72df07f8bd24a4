"""A test client that inspects every page that it gets."""

import re
from collections import defaultdict
from dataclasses import dataclass, field
from functools import partial
from html import unescape
from http import HTTPStatus

from django.contrib.auth.models import User
from django.db.models.functions import Now
from django.test import Client

from clusters.models import Observation
from tests.support.commands.printed_commands import find_faults
from tests.web.markup import parse
from tests.web.pages.english import find_english
from tests.web.pages.leftovers import find_leftovers
from tests.web.pages.template_trace import TemplateTrace

ENGLISH, CHINESE = "en", "zh-hans"
_ACCEPT_LANGUAGE = {ENGLISH: "en-US,en;q=0.9", CHINESE: "zh-CN,zh;q=0.9"}
_LANGUAGE = re.compile(r'<html lang="([^"]*)"')
_BY_FAULT = partial(defaultdict, list)


@dataclass
class Findings:
    """What the browsers saw. Each kind of fault maps a fault to the pages with it."""

    trace: TemplateTrace
    pages: int = 0
    routes: set = field(default_factory=set)
    # The status of a plain GET of each route, or why it has no sample URL
    statuses: dict = field(default_factory=dict)
    unexpected: dict = field(default_factory=_BY_FAULT)
    missing_variables: dict = field(default_factory=_BY_FAULT)
    leftovers: dict = field(default_factory=_BY_FAULT)
    wrong_commands: dict = field(default_factory=_BY_FAULT)
    untranslated: dict = field(default_factory=_BY_FAULT)


class Browser:
    """Requests pages in one language, and adds their faults to `findings`."""

    def __init__(self, language, findings):
        self.language, self.findings = language, findings
        self.client = Client(headers={"accept-language": _ACCEPT_LANGUAGE[language]})

    def log_in(self, username):
        self.client.logout()
        self.client.force_login(User.objects.get(username=username))

    def get(self, path, *, status=HTTPStatus.OK, follow=True):
        """Return the response, which must have `status` unless that is None."""
        return self._request("get", path, None, status, follow=follow)

    def post(self, path, data=None, *, status=HTTPStatus.OK):
        return self._request("post", path, data, status)

    def _request(self, method, path, data, status, *, follow=True):
        # However slow the machine, no page finds a stale health check.
        Observation.objects.update(seen_at=Now())
        response = getattr(self.client, method)(path, data, follow=follow)
        page = f"{method.upper()} {path} ({self.language})"
        findings = self.findings
        while findings.trace.missing:
            findings.missing_variables[findings.trace.missing.pop()].append(page)
        if status not in {None, response.status_code}:
            fault = f"status {response.status_code} instead of {status}"
            findings.unexpected[fault].append(page)
        if (
            response.get("Content-Type", "").startswith("text/html")
            and response.content
        ):
            self._inspect(page, response)
        return response

    def _inspect(self, page, response):
        findings, root = self.findings, parse(response.text)
        findings.pages += 1
        if response.status_code == HTTPStatus.OK:
            findings.routes.add(response.resolver_match.route)
        for language in _LANGUAGE.findall(response.text):
            if language.lower() != self.language:
                findings.unexpected[f"language {language}"].append(page)
        path = response.request["PATH_INFO"]
        for leftover in find_leftovers(root, path):
            findings.leftovers[leftover].append(page)
        is_manual = path.startswith("/help/")  # the docs are checked as files
        for fault in () if is_manual else find_faults(unescape(response.text)):
            findings.wrong_commands[fault].append(page)
        if self.language == CHINESE:
            for words in find_english(root, path):
                findings.untranslated[words].append(page)
