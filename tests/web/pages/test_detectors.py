"""The checks of the pages find the faults that they are for, and nothing else."""

from types import SimpleNamespace

import pytest
from django.template import Context, Engine

from tests.web.markup import parse
from tests.web.pages.english import find_english
from tests.web.pages.leftovers import find_leftovers
from tests.web.pages.routes import sample_url
from tests.web.pages.template_trace import TemplateTrace

pytestmark = pytest.mark.quick


@pytest.fixture
def trace(tmp_path):
    """Return a function that renders a template, and returns its trace."""

    def render(source, **context):
        (tmp_path / "page.html").write_text("{% load i18n %}" + source)
        (tmp_path / "part.html").write_text("{{ row }}")
        libraries = {"i18n": "django.templatetags.i18n"}
        engine = Engine(dirs=[tmp_path], libraries=libraries)
        with TemplateTrace(tmp_path).recording() as found:
            engine.get_template("page.html").render(Context(context))
        return found

    return render


@pytest.mark.parametrize(
    "source",
    [
        "{{ typo }}",
        "{{ typo|default:'-' }}",
        "{{ typo|length }}",
        "{% if True %}{{ typo }}{% endif %}",
        "{% for row in typo %}-{% endfor %}",
        "{% include 'part.html' with row=typo %}",
        "{% blocktranslate %}{{ typo }}{% endblocktranslate %}",
        "{% blocktranslate with a=typo %}{{ a }}{% endblocktranslate %}",
        "{% blocktrans count n=1 %}{{ n }}{% plural %}{{ typo }}{% endblocktrans %}",
    ],
)
def test_a_missing_variable_is_found(trace, source):
    assert trace(source).missing == ["page.html: typo"]


def test_a_condition_may_test_a_missing_variable(trace):
    source = "{% if error or notes.name or row.name %}{% endif %}{% firstof a 'b' %}"
    found = trace(source, notes={}, row=None)
    assert found.missing == found.never_found == []


def test_an_attribute_that_no_row_has_is_found_in_a_condition(trace):
    source = "{% for row in rows %}{% if row.name or row.typo %}{% endif %}{% endfor %}"
    found = trace(source, rows=[SimpleNamespace(), SimpleNamespace(name="")])
    assert found.never_found == ["page.html: row.typo"]


@pytest.mark.parametrize("rows", [[], ["a"]])
def test_a_loop_and_its_partial_count_only_with_rows(trace, rows):
    source = "{% for row in rows %}{% include 'part.html' %}{% empty %}-{% endfor %}"
    found = trace(source, rows=rows)
    assert bool(found.loops) == ("part.html" in found.templates) == bool(rows)


@pytest.mark.parametrize(
    "html",
    [
        r"<p>\1</p>",
        "<p>Taken by None</p>",
        '<input value="None">',
        '<a href="/clusters/{name}/">a</a>',
        "<code>etcdpanel show {name}</code>",
        "<p>%(count)s members</p>",
        "<p>Saved %s.</p>",
        "<p>{{ name }}</p>",
        "<p>{% endif %}</p>",
        "<p>[&#x27;etcd1&#x27;, &#x27;etcd2&#x27;]</p>",
        "<p>[]</p>",
        "<p>Text(template=1)</p>",
        "<p>&lt;Role.VOTER: 1&gt;</p>",
        "<p>&lt;generator object rows at 0x7f&gt;</p>",
        "<p>Rollout object (1)</p>",
    ],
)
def test_a_leftover_is_found(html):
    assert find_leftovers(parse(html))


@pytest.mark.parametrize(
    "html",
    [
        "<p>None yet</p>",
        "<p>45 % of the cluster's quota</p>",
        '<p data-say-ago="{age} ago">a</p>',
        r'<pre>printf "%s\n" ${name} {"labels": {}}</pre>',
    ],
)
def test_prose_code_and_the_messages_of_scripts_are_no_leftovers(html):
    assert find_leftovers(parse(html)) == []


def test_english_is_found_outside_of_code_and_names():
    page = parse('<p title="Delete">etcd 成员 <code>member remove</code> rack-1</p>')
    assert find_english(page) == ["Delete in: Delete"]


def test_a_route_with_a_new_parameter_says_what_to_add():
    with pytest.raises(LookupError, match=r"report_id.*store_rows"):
        sample_url("reports/<uuid:report_id>/", {})
