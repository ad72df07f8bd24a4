"""TLS in the create form: the switch's default, a supplied CA, and exports."""

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS, RETENTION
from clusters.models import CertificateAuthority, Cluster, Operation, Store
from tests.pki.authorities import intermediate
from tests.support import builders
from tests.web.provisioning.test_machines import HOSTS, _machines  # noqa: F401 (fixture)

CA = intermediate()


def is_on(page):
    return page.root.id("id_tls").has("checked")


def test_the_form_starts_with_the_defaults_of_a_new_cluster(visitor):
    page = visitor.get("/clusters/new/")
    assert is_on(page)
    assert page.root.id("plan-tls").text.startswith("Mutual TLS")
    assert visitor.post("/clusters/new/", page.answers).status == 302
    cluster = Cluster.objects.get()
    assert (bool(cluster.tls), cluster.options) == (True, COMPACTION)
    assert hasattr(cluster, "auto_defragmentation")


def test_what_a_failed_create_declined_stays_declined_in_its_form(visitor):
    declined = {"tls": "", "auto_defragment": "", f"options.{RETENTION}": "0"}
    assert visitor.create(name="a", **declined).status == 302
    assert Cluster.objects.get().options == NARROW_CORS | {RETENTION: "0"}
    page = visitor.get("/clusters/new/", **{"from": Operation.objects.get().pk})
    assert page.answers.keys().isdisjoint({"tls", "auto_defragment"})
    assert page.answers[f"options.{RETENTION}"] == ["0"]
    assert "cors" not in page.root.id("id_options.other").text


def test_a_switch_that_the_user_set_stays(visitor):
    shown = visitor.create(hosts=HOSTS, intent="plan").answers
    del shown["tls"]
    page = visitor.post("/clusters/new/", shown, intent="plan")
    assert not is_on(page)
    assert "Turn on TLS" in page.notes("hosts")
    assert not is_on(visitor.post("/clusters/new/", page.answers, intent="plan"))
    chosen = visitor.create(tls="on", intent="plan")
    assert is_on(visitor.post("/clusters/new/", chosen.answers, intent="plan"))


def test_hidden_tls_settings_are_ignored(visitor):
    assert visitor.create(tls="", server_names="a.test", ca_key="x").status == 302
    assert Cluster.objects.get().server_names == []


@pytest.mark.parametrize("intent", ["plan", "check", "create", "make_store"])
def test_no_response_repeats_the_key(visitor, intent):
    fields = CA.fields | {"ca_certificate": CA.key + CA.chain, "intent": intent}
    page = visitor.create(**fields, name="Not valid", bootstrap="discovery_v3")
    shown = page.html + page.redirect_url
    assert "PRIVATE" not in shown
    assert CA.key_line not in shown
    assert "CERTIFICATE" in shown


def test_a_failed_create_is_edited_with_everything_but_the_key(visitor):
    assert visitor.create(**CA.fields, server_names="LB.test").status == 302
    assert CertificateAuthority.objects.get().client_certificate == CA.chain
    operation = builders.end(Operation.objects.get(), "failed")
    Cluster.objects.all().delete()
    page = visitor.get("/clusters/new/", **{"from": operation.pk})
    assert is_on(page)
    assert page.answers["server_names"] == ["LB.test"]
    assert "Give the CA's private key" in page.notes("ca_key")


def test_a_store_for_a_tls_cluster_needs_its_own_consent(visitor):
    fields = {"hosts": HOSTS, "bootstrap": "discovery_v3", "intent": "make_store"}
    page = visitor.create(**fields)
    assert "I accept: the store has no TLS" in page.root.id("store-choice").text
    assert not Store.objects.exists()
    location = visitor.create(**fields, accept_store="no_tls").redirect_url
    assert "tls=on" in location
    assert not Store.objects.get().cluster.tls


def test_the_list_and_the_cluster_page_show_tls(visitor):
    visitor.create(name="safe", tls="on")
    assert "mutual TLS" in visitor.get("/").text
    assert (
        "mutual TLS" in visitor.get("/clusters/safe/").root.id("cluster-heading").text
    )


def test_the_export_page_offers_keys_only_as_a_download(visitor):
    visitor.create(name="safe", tls="on")
    page = visitor.get("/clusters/safe/export/compose/")
    assert "--cert-file=/var/lib/etcd/discovery/server.pem" in page.text
    assert "END_OF_FILES" not in page.text
    (link,) = page.root.id("keys").all("a")
    assert b"docker cp" in visitor.client.get(link["href"]).content
