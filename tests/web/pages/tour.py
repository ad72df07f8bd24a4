"""Store the rows, and request every page in both languages."""

import traceback
from contextlib import contextmanager
from http import HTTPStatus

import pytest
from django.core.cache import cache
from django.db import connection, transaction
from django.template import Template
from django.test import override_settings
from django.utils import translation

from clusters import log_notifications
from clusters.engine import wiring
from etcdpanel.installation import TEMPLATES
from tests.engine.state_cache import PostgresBackup, SqliteBackup
from tests.web.pages.browser import CHINESE, ENGLISH, Browser, Findings
from tests.web.pages.routes import page_routes, sample_url
from tests.web.pages.rows.panel import store_admin, store_rows
from tests.web.pages.template_trace import TemplateTrace
from tests.web.pages.visits import VISITS, empty_lists
from tests.web.pages.worker import answer_as_worker


def tour_panel(world, home):
    """Return the findings, and leave the database as it was."""
    findings = Findings(TemplateTrace(TEMPLATES))
    with _own_panel(world, home), findings.trace.recording():
        store_admin()
        _run(empty_lists, findings, {})
        values = store_rows(world)
        for visit in (_every_route, *VISITS):
            _run(visit, findings, values)
    return findings


@contextmanager
def _own_panel(world, home):
    # The engine commits its rows, so no transaction could undo them.
    backup = (SqliteBackup if connection.vendor == "sqlite" else PostgresBackup)()
    with (
        pytest.MonkeyPatch.context() as monkeypatch,
        override_settings(
            PANEL_HOME=home,
            PANEL_MEMORY_SOCKET=world.socket,
            PANEL_BOOTSTRAP_SECONDS=120,
        ),
        translation.override(ENGLISH),
    ):
        monkeypatch.setattr(log_notifications, "notify_new_lines", lambda _: None)
        # Otherwise the test client copies the context of each included template.
        monkeypatch.setattr(Template, "_render", lambda t, c: t.nodelist.render(c))
        answer_as_worker(monkeypatch)
        world.reset_world()
        wiring._driver.cache_clear()
        try:
            yield
        finally:
            backup.put_back()
            wiring._driver.cache_clear()
            cache.clear()


def _run(visit, findings, values):
    for language in (ENGLISH, CHINESE):
        cache.clear()  # the rate limits
        with transaction.atomic():
            browser = Browser(language, findings)
            browser.log_in("root")
            try:
                visit(browser, values)
            except Exception:  # noqa: BLE001 (a test reports it; the other visits go on)
                fault = traceback.format_exc(limit=-4)
                findings.unexpected[fault].append(f"{visit.__name__} ({language})")
            transaction.set_rollback(True)


def _every_route(browser, values):
    """Request each route, and again in the next language if it showed a page."""
    statuses = browser.findings.statuses
    for route in page_routes():
        if statuses.get(route, HTTPStatus.OK) != HTTPStatus.OK:
            continue
        try:
            url = sample_url(route, values)
        except LookupError as error:
            statuses[route] = str(error)
        else:
            statuses[route] = browser.get(url, status=None, follow=False).status_code
