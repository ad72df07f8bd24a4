"""Every page is fully translated into Simplified Chinese."""

import re

import pytest
from django.apps import apps
from django.contrib.admin import site
from django.contrib.auth import get_user_model
from django.test import Client
from django.urls import reverse

from clusters.core.text import say
from clusters.models import Observation
from clusters.web.clusters.tabs import TABS
from tests import builders
from tests.engine.conftest import create, delete, finish, host, shared_world, world  # noqa: F401
from tests.web.markup import parse

# Names, protocols, formats and units. Code is in <code> or <pre>.
UNTRANSLATED = {
    *("etcd", "etcdctl", "etcdpanel", "Docker", "Compose", "systemd", "CoreDNS", "CPU"),
    *("static", "peer", "Peer", "PEM", "CA", "NTP", "Kubernetes", "SSH"),
    *("Go", "Patroni", "Python", "curl", "Redis"),
    *("root", "demo", "world", "pretended", "engine"),
    *("REST", "API", "OpenAPI", "JSON", "RFC", "HTTP", "Bearer", "JavaScript"),
    *("URL", "ID", "IP", "DNS", "SRV", "TLS", "raft", "WAL", "UTC"),
    *("KiB", "MiB", "GiB", "TiB", "GB", "MB", "KB", "ms", "bytes"),
}
SHOWN = ("title", "aria-label", "placeholder", "alt", "data-label", "data-word")
CODE = {"code", "pre", "script", "style", "title"}
WORD = re.compile(r"(?<![\w./:@={-])[A-Za-z]{2,}(?!\w|[./:@=}-]+\w|})")

# The admin site also shows event codes and icon labels that Django does not translate.
UNTRANSLATED_IN_ADMIN = UNTRANSLATED | {
    "Etcd",
    "asked",
    "planned",
    "True",
    "False",
    "Search",
}


def english_words(page, allowed=UNTRANSLATED):
    """Return the untranslated English words on a page."""
    root = parse(page)
    assert root.one("html").get("lang") in {"zh-Hans", "zh-hans"}
    found = (word for text in texts(root) for word in WORD.findall(text))
    return sorted({word for word in found if word not in allowed})


def texts(element):
    for child in element.children:
        if isinstance(child, str):
            yield child
        elif not is_code(child):
            yield from attributes(child)
            yield from texts(child)


def is_code(element):
    is_value = element.tag == "option" and element.text == element.get("value")
    is_quoted = element.get("lang") == "en" or "evidence" in element.classes
    return is_value or is_quoted or element.tag in CODE


def attributes(element):
    for name, value in element.attributes.items():
        if name in SHOWN or name.startswith("data-say"):
            yield value
    if element.tag == "input" and element.get("type") == "submit":
        yield element.get("value")


class Reader:
    """A client whose browser requests Simplified Chinese."""

    def __init__(self, user=None):
        self.client = Client(headers={"accept-language": "zh-CN,zh;q=0.9"})
        if user:
            self.client.force_login(user)

    def get(self, path, **query):
        return self.client.get(path, query).content.decode()

    def post(self, path, **data):
        return self.client.post(path, data).content.decode()


@pytest.fixture
def reader(transactional_db):
    make = get_user_model().objects.create_superuser
    return Reader(make("root", password="a long enough one"))


@pytest.fixture
def demo(create, finish):  # noqa: F811 (the fixtures)
    """A cluster created in the fake world."""
    return finish(create("demo"))


# The pages


def test_language_switch_offers_english(reader):
    button = parse(reader.get("/")).one("button", name="language")
    assert (button["value"], button["lang"]) == ("en", "en")


@pytest.mark.parametrize(
    "path",
    [
        *("/", "/hosts/", "/operations/", "/clusters/new/", "/accounts/password/"),
        *("/nothing/here/", "/clusters/n-1/"),
    ],
)
def test_a_page_of_an_empty_panel_is_chinese(reader, path):
    assert english_words(reader.get(path)) == []


def test_the_login_is_chinese_also_when_it_is_refused(db):
    somebody = Reader()
    assert english_words(somebody.get("/accounts/login/", next="/hosts/")) == []
    refused = somebody.post("/accounts/login/", username="a", password="b")
    assert english_words(refused) == []


@pytest.mark.parametrize(
    "path",
    [
        *("/", "/hosts/", "/operations/", "/clusters/demo/delete/"),
        *(f"/clusters/demo/{tab.path}" for tab in TABS),
    ],
)
def test_a_page_about_a_cluster_is_chinese(reader, demo, path):
    assert english_words(reader.get(path)) == []


def test_api_docs_are_chinese_except_for_identifiers(reader):
    root = parse(reader.get("/api/v1/docs/")).one("main")
    alone = [text for text in texts(root) if not re.search("[\u4e00-\u9fff]", text)]
    assert not [text for text in alone if len(WORD.findall(text)) > 1]


def test_a_form_that_is_refused_is_chinese(reader, demo):
    page = reader.post(
        "/clusters/new/",
        name="demo",
        size="4",
        hosts="nowhere",
        image="latest!",
        bind_address="0.0.0.0",
        client_ports="1,1",
        member_names="a,a,Ü",
    )
    assert len(parse(page).all("p", cls="wrong")) >= 5
    assert english_words(page, UNTRANSLATED | {"nowhere", "latest"}) == []


def test_an_operation_is_chinese_with_its_whole_log(reader, demo):
    page = reader.get(f"/operations/{demo.id}/")
    assert english_words(page) == []
    assert "所有成员都在服务" in page


def test_a_deletion_is_chinese_to_its_end(reader, demo, delete, finish):  # noqa: F811
    gone = finish(delete("demo"))
    assert english_words(reader.get(f"/operations/{gone.id}/")) == []


def test_failure_is_chinese_except_for_the_members_log(
    reader,
    create,  # noqa: F811 (the fixtures)
    finish,  # noqa: F811
    world,  # noqa: F811
):
    log_line = "listen tcp 127.0.0.1:20000: bind: address already in use"
    world.die_on_start("demo-etcd2", [log_line])
    failed = finish(create("demo"))
    page = reader.get(f"/operations/{failed.id}/")
    assert english_words(page) == []
    assert "另一个程序正在监听 127.0.0.1:20000" in page
    assert parse(page).one("div", cls="evidence").text == log_line
    assert english_words(reader.get("/")) == []


def test_preflight_evidence_is_chinese(
    reader,
    create,  # noqa: F811 (the fixtures)
    finish,  # noqa: F811
    world,  # noqa: F811
):
    world.take_port(23802)
    ports = (23801, 23802, 23803)
    failed = finish(create("demo", client_ports=ports, network="shared"))
    page = reader.get(f"/operations/{failed.id}/")
    assert english_words(page, UNTRANSLATED | {"nginx", "pid"}) == []
    assert "world 上没有网络 shared" in parse(page).one("div", cls="evidence").text


def test_unhealthy_cluster_page_is_chinese(reader, docker):
    cluster = builders.cluster_row("demo")
    why = say(
        "{count} members are not serving: {statuses}.",
        count=2,
        statuses="crash_loop, unreachable",
    )
    Observation.keep("no_quorum", {"what": why.as_json()}, cluster=cluster)
    for number, status in enumerate(("crash_loop", "lost", "started")):
        member = cluster.members.get(ordinal=number)
        Observation.keep(status, {}, member=member)
    page = reader.get("/clusters/demo/")
    assert english_words(page, UNTRANSLATED | {"docker"}) == []
    assert "崩溃循环、不可达" in page
    assert (
        english_words(reader.get("/clusters/demo/members/"), UNTRANSLATED | {"docker"})
        == []
    )


# The admin site


MODELS = filter(site.is_registered, apps.get_app_config("clusters").get_models())


@pytest.mark.sampled(rows=(), least=5)
@pytest.mark.parametrize("model", [*MODELS])
def test_the_admin_site_is_chinese(reader, demo, model):
    name = f"admin:clusters_{model._meta.model_name}"
    page = reader.get(reverse(f"{name}_changelist"))
    assert english_words(page, UNTRANSLATED_IN_ADMIN) == []
    for row in model.objects.all()[:3]:
        page = reader.get(reverse(f"{name}_change", args=[row.pk]))
        assert english_words(page, UNTRANSLATED_IN_ADMIN) == [], row


@pytest.mark.parametrize("name", ["index", "clusters_cluster_add", "clusters_host_add"])
def test_admin_index_and_add_forms_are_chinese(reader, demo, name):
    assert (
        english_words(reader.get(reverse(f"admin:{name}")), UNTRANSLATED_IN_ADMIN) == []
    )
