"""The page that says what a replacement does, and what the panel may do by itself."""

import pytest

from clusters.models import Cluster, Operation
from tests import builders

PAGE = "/clusters/demo/members/etcd2/replace/"


@pytest.fixture
def demo(docker):
    return builders.observed(builders.cluster_row("demo"), lost=["etcd2"])


def test_a_lost_member_leads_to_the_page(visitor, demo):
    links = visitor.get("/clusters/demo/members/").root.all(
        "a", href=PAGE, cls="button"
    )
    assert [link.text for link in links] == ["Replace etcd2…"]


def test_the_page_says_what_the_cluster_survives_and_each_step(visitor, demo):
    text = visitor.get(PAGE).text
    assert "Needed for quorum 2 2 2" in text
    assert "More failures survived 0 0 1" in text
    assert "Remove etcd2 from etcd's member list" in text


def test_pressing_the_button_starts_it_once(visitor, demo):
    form = visitor.get(PAGE).root
    sent = {n: form.one("input", name=n)["value"] for n in ("key", "generation")}
    first, second = visitor.post(PAGE, sent), visitor.post(PAGE, sent)
    operation = Operation.objects.get()
    assert (operation.kind, operation.via) == ("replace", "form")
    assert first.redirect_url == second.redirect_url == f"/operations/{operation.pk}/"


def test_a_member_that_serves_needs_a_yes(visitor, demo):
    builders.observed(demo)
    page = visitor.post("/clusters/demo/members/etcd1/replace/")
    assert page.status == 422
    assert "I accept: a member whose data is not lost" in page.text
    assert not Operation.objects.exists()


def test_without_a_quorum_there_is_no_button_but_a_way_out(visitor, docker):
    row = builders.cluster_row("demo")
    builders.observed(row, lost=["etcd2", "etcd3"])
    page = visitor.get(PAGE)
    assert "recover the cluster" in page.text
    assert not page.root.all("button", type="submit", cls="primary")
    assert visitor.post(PAGE).status == 422
    assert not Operation.objects.exists()


def test_an_old_page_is_shown_again(visitor, demo):
    Cluster.objects.update(generation=2)
    page = visitor.post(PAGE, generation="1")
    assert page.status == 409
    assert "demo has changed since this form was opened." in page.text
    assert not Operation.objects.exists()


def test_a_member_that_is_not_there_is_not_found(visitor, demo):
    assert visitor.get("/clusters/demo/members/etcd9/replace/").status == 404


def test_the_panel_may_replace_by_itself(visitor, demo):
    address = "/clusters/demo/replace-after/"
    visitor.post(address, minutes="15", generation="1")
    assert Cluster.objects.get().replace_after == 15
    page = visitor.get("/clusters/demo/settings/")
    chosen = [o for o in page.root.all("option") if o.has("selected")]
    assert [option["value"] for option in chosen] == ["15"]
    visitor.post(address, minutes="", generation="2")
    assert Cluster.objects.get().replace_after is None
