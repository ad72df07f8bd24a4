"""The question "Who connects?" without JavaScript: create, import, restore, prepare."""

import pytest

from clusters.actions.accounts.users import set_viewer
from clusters.core.external.settings import ConnectionSettings
from clusters.models import Cluster, Host
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot
from tests.web.compose.test_import import compose
from tests.web.migration.rows import REHEARSED, store_migration, store_source

NEW, IMPORT = "/clusters/new/", "/clusters/import/"
OPEN = "published_beyond_loopback"


@pytest.fixture(autouse=True)
def _hosts(docker):
    Host.objects.update(advertise_address="10.0.0.9")
    builders.host_row("local", "process")
    for number in (1, 2):
        Host.objects.filter(pk=builders.host_row(f"m{number}").pk).update(
            address=f"ssh://root@127.0.0.{number + 1}",
            advertise_address=f"10.0.0.{number}",
        )


def shown(page):
    """Return the answer and the address that the page shows."""
    radios = page.root.id("who-connects").all("input", type="radio")
    (answer,) = (radio["value"] for radio in radios if radio.has("checked"))
    return answer, page.root.id("id_bind_address").get("value") or ""


def created(page):
    assert page.status == 302, page.text
    spec = Cluster.objects.latest("created_at").to_spec()
    return spec.bind_address, spec.has_certificates


def replan(visitor, page, **changes):
    return visitor.post(NEW, page.answers, intent="plan", **changes)


@pytest.mark.parametrize(
    ("answers", "result", "header"),
    [
        ({}, ("127.0.0.1", True), "same machine and containers"),
        ({"who_connects": "container"}, ("127.0.0.1", True), "and containers"),
        ({"who_connects": "remote"}, ("10.0.0.9", True), "open to other machines"),
        ({"who_connects": "remote", "hosts": "m2"}, ("10.0.0.2", True), "other mach"),
        (
            {"who_connects": "remote", "bind_address": " 0.0.0.0 "},
            ("0.0.0.0", True),
            "open to other machines",
        ),
        (
            {"who_connects": "container", "hosts": "local", "tls": ""},
            ("127.0.0.1", False),
            "same machine",
        ),
        ({"hosts": ["m1", "m2"]}, ("127.0.0.1", True), "open to other machines"),
        (
            {"who_connects": "remote", "hosts": ["m1", "m2"]},
            ("127.0.0.1", True),
            "open to other machines",
        ),
        (
            {"who_connects": "remote", "hosts": ["m1", "m2"], "network": "overlay"},
            ("0.0.0.0", True),
            "open to other machines",
        ),
    ],
)
def test_one_submission_creates_what_the_answer_means(visitor, answers, result, header):
    assert created(visitor.create(name="a", **answers)) == result
    assert header in visitor.get("/clusters/a/").root.id("who-summary").text


def test_the_address_follows_the_host_until_the_user_enters_one(visitor):
    page = visitor.create(who_connects="remote", intent="plan")
    assert shown(page) == ("remote", "10.0.0.9")
    assert "reaches 10.0.0.9" in page.root.id("plan-reachability").text
    page = replan(visitor, page, hosts="m1")
    assert shown(page) == ("remote", "10.0.0.1")
    page = replan(visitor, replan(visitor, page, bind_address="10.0.1.1"), hosts="m2")
    assert shown(page) == ("remote", "10.0.1.1")
    page = replan(visitor, page, who_connects="machine")
    assert shown(page) == ("machine", "")
    assert page.root.id("plan-reachability").text.startswith("Only programs on m2")
    assert page.root.id("id_tls").has("checked")


@pytest.mark.parametrize("answer", ["machine", "container", "remote"])
def test_several_machines_fix_the_answer_and_one_brings_it_back(visitor, answer):
    page = visitor.create(who_connects=answer, hosts=["m1", "m2"], intent="plan")
    assert shown(page) == ("remote", "")
    assert page.root.id("who-connects").one("fieldset").has("disabled")
    assert shown(replan(visitor, page, hosts="m1"))[0] == answer


def test_other_machines_without_tls_need_the_warning_accepted(visitor):
    answers = visitor.create(who_connects="remote", intent="plan").answers
    del answers["tls"]
    page = visitor.post(NEW, answers)
    assert "Anyone who can reach 10.0.0.9" in page.notes("bind_address")
    assert created(visitor.post(NEW, page.answers, accept=OPEN)) == ("10.0.0.9", False)


@pytest.mark.parametrize(
    ("answers", "field", "message"),
    [
        ({"hosts": "local"}, "bind_address", "reach local is not known"),
        ({"bind_address": "127.0.0.1"}, "bind_address", "cannot reach 127.0.0.1"),
        ({"bind_address": "<b>"}, "bind_address", "Use an IP address"),
        ({"who_connects": "all"}, "who_connects", "valid choice"),
    ],
)
def test_an_answer_that_cannot_be_met_creates_nothing(visitor, answers, field, message):
    page = visitor.create(**{"who_connects": "remote", **answers})
    assert (page.status, Cluster.objects.count()) == (422, 0)
    assert message in page.notes(field)


def test_a_post_without_the_question_keeps_its_address(visitor):
    old = {"name": "a", "size": 1, "hosts": "docker", "bind_address": "0.0.0.0"}
    assert created(visitor.post(NEW, old, accept=OPEN)) == ("0.0.0.0", False)


def test_the_answer_survives_the_creation_of_a_store(visitor):
    page = visitor.create(
        who_connects="remote", bootstrap="discovery_v3", intent="plan"
    )
    url = visitor.post(NEW, page.answers, intent="make_store").redirect_url
    page = type(page)(visitor.client.get(url))
    assert shown(replan(visitor, page, hosts="m1")) == ("remote", "10.0.0.1")


def send_import(visitor, file, **changes):
    form = visitor.get(IMPORT)
    answers = form.answers_of(form.root.one("form", action=IMPORT))
    return visitor.post(IMPORT, answers, compose=file, host="docker", **changes)


def test_an_import_is_opened_after_the_warning(visitor):
    page = send_import(visitor, compose(), who_connects="remote")
    assert (page.status, shown(page)) == (422, ("remote", "10.0.0.9"))
    assert "Ports will be published on 10.0.0.9" in page.root.id("reading").text
    assert "reaches 10.0.0.9" in page.root.id("plan-reachability").text
    page = send_import(visitor, compose(), who_connects="remote", accept=OPEN)
    assert created(page) == ("10.0.0.9", False)


def test_an_import_has_the_address_of_its_file_until_the_answer_changes(visitor):
    file = compose().replace('- "21', '- "10.0.1.1:21')
    page = send_import(visitor, file, intent="plan")
    assert shown(page) == ("remote", "10.0.1.1")
    answers = page.answers_of(page.root.one("form", action=IMPORT))
    page = visitor.post(IMPORT, answers, compose=file, who_connects="machine")
    assert created(page) == ("127.0.0.1", False)


def test_an_import_to_a_host_without_an_address_creates_nothing(visitor):
    Host.objects.update(advertise_address=None)
    page = send_import(visitor, compose(), who_connects="remote")
    assert "reach docker is not known" in page.notes("bind_address")
    assert not Cluster.objects.exists()


@pytest.fixture(params=["snapshot", "moment"])
def restore(request, visitor, settings, tmp_path):
    """Return a function that stores a snapshot, and one that submits its form."""
    settings.PANEL_HOME = tmp_path

    def open_form(**inherited):
        create = {"size": 1, "hosts": ["docker"], **inherited}
        row = store_snapshot(tmp_path, create=create)
        path = f"/snapshots/{row.pk}/restore/"
        if request.param == "moment":
            path = f"/clusters/{row.cluster_name}/restore/"

        def send(page, **changes):
            answers = page.answers_of(page.root.id("restore-new"))
            return visitor.post(path, {**answers, "way": "new", **changes})

        return visitor.get(path), send

    return open_form


def test_a_restore_stays_on_loopback_by_default(restore):
    page, send = restore()
    assert page.root.id("restore-access").text.startswith("Any program or web page on")
    assert created(send(page)) == ("127.0.0.1", False)


def test_a_restore_for_other_machines_gets_the_address_and_tls(restore):
    page, send = restore()
    preview = send(page, who_connects="remote", hosts="m1", way="preview")
    assert (preview.status, Cluster.objects.count()) == (200, 0)
    assert "reaches 10.0.0.1" in preview.root.id("restore-access").text
    assert created(send(page, who_connects="remote")) == ("10.0.0.9", True)


def test_a_restore_inherits_an_open_address_and_asks_at_once(restore):
    page, send = restore(bind_address="10.0.1.1")
    assert shown(page) == ("remote", "10.0.1.1")
    assert "Anyone who can reach 10.0.1.1" in page.notes("bind_address")
    assert shown(send(page, hosts="m1", way="preview")) == ("remote", "10.0.0.1")
    assert send(page).status == 422
    assert created(send(page, accept=OPEN)) == ("10.0.1.1", False)


def test_a_restore_can_be_closed(restore):
    page, send = restore(bind_address="0.0.0.0")
    assert created(send(page, who_connects="machine")) == ("127.0.0.1", False)


def test_a_restore_to_a_host_without_an_address_creates_nothing(restore):
    page, send = restore()
    page = send(page, who_connects="remote", hosts="local")
    assert page.text.count("reach local is not known") == 1
    assert (page.status, Cluster.objects.count()) == (422, 0)


def test_a_target_on_loopback_differs_from_a_source_on_the_network(visitor):
    source = store_source()
    source.external.set_settings(ConnectionSettings(endpoints=("http://10.0.0.7:1",)))
    source.external.save()
    difference = "The source serves at 10.0.0.7, but shop listens only on 127.0.0.1"
    form = {"name": "shop", "migration_source": "old"}
    assert difference in visitor.preview(**form).text
    assert (
        "The source serves" not in visitor.preview(**form, who_connects="remote").text
    )

    target = builders.record_observations(builders.cluster_row("shop"))
    store_migration(source, target, **REHEARSED)
    page = visitor.get("/clusters/old/migration/")
    assert difference in page.root.id("differences").text
    assert page.root.id("target-reachability").text.startswith("Any program or web")


def test_the_header_links_to_the_change_for_those_who_may(visitor):
    builders.record_observations(builders.cluster_row("shop"))
    link = visitor.get("/clusters/shop/").root.id("who-summary").one("a")
    assert visitor.get(link["href"]).root.one("input", name="bind_address")
    set_viewer(visitor.user, viewer=True)
    summary = visitor.get("/clusters/shop/").root.id("who-summary")
    assert (summary.text, summary.all("a")) == ("same machine and containers", [])
    store_source()
    assert not visitor.get("/clusters/old/").root.all(id="who-summary")
