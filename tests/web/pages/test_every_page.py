"""Every page renders completely, with rows in its lists, in English and in Chinese."""

import re
from http import HTTPStatus
from itertools import chain

import pytest
from django.template import engines
from django.template.defaulttags import ForNode

from etcdpanel.installation import TEMPLATES
from tests.engine.conftest import shared_world  # noqa: F401 (fixture)
from tests.web.conftest import Page
from tests.web.pages import exceptions
from tests.web.pages.routes import page_routes
from tests.web.pages.template_trace import loop_key
from tests.web.pages.tour import tour_panel

pytestmark = pytest.mark.django_db
NAMES = sorted(str(path.relative_to(TEMPLATES)) for path in TEMPLATES.rglob("*.html"))
READ_ONLY_IN_ADMIN = re.compile(r"admin/.*/(add|delete)/")


@pytest.fixture(scope="module")
def findings(django_db_setup, django_db_blocker, shared_world, tmp_path_factory):  # noqa: F811
    with django_db_blocker.unblock():
        return tour_panel(shared_world, tmp_path_factory.mktemp("home"))


def fail_for(lines, advice):
    if lines := sorted(lines):
        pytest.fail("\n".join([advice, *lines]), pytrace=False)


def with_pages(faults):
    return [f"{fault}\n    on {pages[0]}" for fault, pages in faults.items()]


def check_against(by_reason, found, advice):
    """Fail for what is found but is no exception, and for an outdated exception."""
    excused = set(chain.from_iterable(by_reason.values()))
    outdated = (f"remove the exception: {name}" for name in excused - set(found))
    fail_for(
        [*(set(found) - excused), *outdated],
        f"{advice}, or give a reason in tests/web/pages/exceptions.py:",
    )


def test_every_visit_gets_the_page_that_it_expects(findings, record_property):
    record_property("pages", findings.pages)
    fail_for(with_pages(findings.unexpected), "These visits went wrong:")


def test_every_route_shows_a_page(findings):
    def has_no_page(route):
        status = findings.statuses.get(route)
        is_read_only = status == HTTPStatus.FORBIDDEN and READ_ONLY_IN_ADMIN.match(
            route
        )
        return is_read_only or status == HTTPStatus.METHOD_NOT_ALLOWED

    fail_for(
        (
            f"/{route}: {findings.statuses.get(route, 'not requested')}"
            for route in page_routes()
            if route not in findings.routes and not has_no_page(route)
        ),
        "Request these routes in tests/web/pages/visits.py, or add those without a "
        "page to _NO_PAGE in routes.py:",
    )


def test_every_template_is_rendered(findings):
    unseen = set(NAMES) - findings.trace.templates
    advice = "Show these templates in tests/web/pages/visits.py"
    check_against(exceptions.UNRENDERED_TEMPLATES, unseen, advice)


def test_every_list_has_rows(findings):
    templates = map(engines["django"].engine.get_template, NAMES)
    nodes = chain.from_iterable(
        t.nodelist.get_nodes_by_type(ForNode) for t in templates
    )
    empty = set(map(loop_key, nodes)) - findings.trace.loops
    check_against(
        exceptions.EMPTY_LOOPS,
        {f"{template}: {sequence}" for template, sequence, _line in empty},
        "Give these loops rows in tests/web/pages/rows/ or visits.py",
    )


def test_no_template_misses_a_variable(findings):
    missing = {
        name
        for name in findings.missing_variables
        if not set(re.split(r"[ .]", name)[2:-1]) & set(exceptions.SPARSE_MAPPINGS)
    }
    advice = "Pass these variables, test them with {% if %}"
    check_against(exceptions.OPTIONAL_VARIABLES, missing, advice)


def test_no_condition_tests_an_attribute_that_never_exists(findings):
    fail_for(findings.trace.never_found, "No object had these attributes:")


def test_no_page_shows_leftovers(findings):
    fail_for(with_pages(findings.leftovers), "These texts have leftovers:")


def test_every_command_on_a_page_parses(findings):
    fail_for(with_pages(findings.wrong_commands), "Correct these commands:")


def test_chinese_pages_have_no_english(findings):
    fail_for(
        with_pages(findings.untranslated),
        "Translate these texts, or add a name to tests/web/pages/english.py:",
    )


def test_a_chinese_page_offers_english(visitor):
    page = Page(visitor.client.get("/", headers={"accept-language": "zh-CN,zh;q=0.9"}))
    button = page.root.one("button", name="language")
    assert (button["value"], button["lang"]) == ("en", "en")
