"""Enabling TLS and rotating the CAs through the pages, REST and the command line."""

import json
from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import call_command
from django.utils import timezone

from clusters.core.tls_state import TlsMode, TlsState
from clusters.models import CertificateAuthority, Cluster, Operation
from clusters.models.tls.authorities import create_authority
from clusters.pki.certificates import create_ca
from tests.pki.authorities import authority
from tests.support import builders

ENABLE, ROTATE = "/clusters/demo/enable-tls/", "/clusters/demo/rotate-ca/"


@pytest.fixture
def demo(docker):
    return builders.record_observations(builders.cluster_row("demo", version="3.6.17"))


@pytest.fixture
def own_ca():
    return create_ca("own", timezone.now())


def set_state(cluster, mode, *trusted):
    state = TlsState(mode=TlsMode(mode), trusted=trusted, issuer=trusted[0])
    Cluster.objects.update(tls=state.as_json())
    for generation in trusted:
        create_authority(cluster, generation)


def form_fields(page):
    inputs = page.root.one("form", action=page_path(page)).all("input", type="hidden")
    return {field["name"]: field["value"] for field in inputs}


def page_path(page):
    return ROTATE if "CAs" in page.root.one("h1").text else ENABLE


@pytest.mark.parametrize(
    ("state", "links"),
    [
        ((), {ENABLE: "enable_tls"}),
        (
            ("mixed", 1),
            {f"{ENABLE}?finish=on": "finish_tls", f"{ENABLE}?undo=on": "undo_tls"},
        ),
        (("on", 1), {ROTATE: "rotate_ca", f"{ROTATE}?at_once=on": "replace_ca"}),
        (
            ("on", 1, 2),
            {
                f"{ROTATE}?finish=on": "finish_rotation",
                f"{ROTATE}?undo=on": "undo_rotation",
            },
        ),
    ],
)
def test_the_security_tab_leads_to_the_stages_that_can_follow(
    visitor, demo, state, links
):
    if state:
        set_state(demo, *state)
    card = visitor.get("/clusters/demo/security/").root.one("section", id="tls")
    assert [link["href"] for link in card.all("a")] == list(links)

    for link, kind in links.items():
        page = visitor.get(link)
        assert page.root.one("section", id="client-notes").all("p")
        accepted = {"accept": ["closes_http", "breaks_quorum"], "confirm": "demo"}
        assert visitor.post(page_path(page), form_fields(page) | accepted).status == 302
        assert Operation.objects.get().kind == kind
        Operation.objects.all().delete()


def test_the_page_takes_a_ca_and_never_sends_its_key_back(visitor, demo, own_ca):
    given = {"ca_certificate": own_ca.certificate, "ca_key": own_ca.key}
    both = {"ca_certificate": own_ca.certificate + own_ca.key}
    for fields in (both, given):
        page = visitor.post(ENABLE, fields | {"intent": "plan"})
        assert page.root.all("button", id="run-change")
        shown = "".join(t.text for t in page.root.all("textarea"))
        assert "PRIVATE KEY" not in shown
        assert "BEGIN CERTIFICATE" in shown

    assert visitor.post(ENABLE, form_fields(page)).status == 409, "the CA is missing"
    assert visitor.post(ENABLE, form_fields(page) | given).status == 302
    assert CertificateAuthority.objects.get().client_certificate == own_ca.certificate


def test_a_dry_run_through_rest_says_what_clients_must_do(admin_client, demo):
    set_state(demo, "mixed", 1)

    def post(body, query=""):
        path = f"/api/v1{ENABLE}{query}"
        return admin_client.post(path, body, content_type="application/json")

    plan = post({"finish": True}, "?dry_run=true").json()
    assert (plan["kind"], plan["errors"]["tls"][0]["code"]) == (
        "finish_tls",
        "closes_http",
    )
    assert "must already use https" in plan["client_notes"][0]
    assert {url[:7] for url in plan["endpoints"]["lost"]} == {"http://"}
    assert "http://demo-etcd1:2379" in plan["endpoints"]["lost"]
    assert post({"finish": True, "undo": True}).status_code == 400
    assert not Operation.objects.exists()
    assert post({"finish": True, "accept": ["closes_http"]}).status_code == 202


def test_the_command_reads_a_ca_from_files(demo, own_ca, tmp_path):
    set_state(demo, "on", 1)
    (tmp_path / "ca.pem").write_text(own_ca.certificate)
    (tmp_path / "ca.key").write_text(own_ca.key)
    files = (f"--ca-certificate={tmp_path}/ca.pem", f"--ca-key={tmp_path}/ca.key")
    out = StringIO()

    call_command("rotate_ca", "demo", *files, "--dry-run", "--json", stdout=out)
    assert "existing certificates keep" in json.loads(out.getvalue())["client_notes"][0]
    assert CertificateAuthority.objects.count() == 1
    call_command("rotate_ca", "demo", *files, stdout=out, stderr=out)

    assert CertificateAuthority.objects.get(generation=2).is_supplied
    assert Operation.objects.get().kind == "rotate_ca"


def test_the_rounds_that_finish_a_rotation_have_different_titles(visitor, demo):
    set_state(demo, "on", 1, 2)
    steps = visitor.get(f"{ROTATE}?finish=on").root.one("section", id="change-steps")
    assert steps.text.count("Replace the certificates of etcd1 without") == 1
    assert steps.text.count("Change the TLS settings of etcd1") == 1


@pytest.mark.parametrize(("days", "is_marked"), [(60, True), (100, False)])
def test_an_expiring_ca_is_marked(visitor, demo, days, is_marked):
    set_state(demo, "on", 1)
    CertificateAuthority.objects.update(expires_at=timezone.now() + timedelta(days))
    shown = visitor.get("/clusters/demo/security/").root.one("div", id="authorities")
    assert ("CA expiring" in shown.text) == is_marked


def test_a_new_cluster_takes_a_ca_without_key_usage_with_a_warning(
    admin_client, demo, own_ca
):
    def get_warnings(certificate, key, query):
        body = {"name": "shop", "ca_certificate": certificate, "ca_key": key}
        url = f"/api/v1/clusters/{query}"
        answer = admin_client.post(url, body, content_type="application/json")
        assert answer.status_code in {200, 202}, answer.json()
        return [each["code"] for each in answer.json().get("warnings", ())]

    bare, code = authority("Bare", has_key_usage=False), "ca_without_key_usage"
    assert code not in get_warnings(own_ca.certificate, own_ca.key, "?dry_run=true")
    assert code in get_warnings(bare.pem, bare.key, "?dry_run=true")
    assert code in get_warnings(bare.pem, bare.key, "")


def test_rest_asks_to_accept_a_ca_without_key_usage(admin_client, demo, own_ca):
    def enable(certificate, key, query="", **more):
        body = {"ca_certificate": certificate, "ca_key": key, **more}
        url = f"/api/v1{ENABLE}{query}"
        return admin_client.post(url, body, content_type="application/json")

    def get_errors(certificate, key):
        errors = enable(certificate, key, "?dry_run=true").json()["errors"]
        return [each["code"] for field in errors.values() for each in field]

    bare, code = authority("Bare", has_key_usage=False), "ca_without_key_usage"
    assert code not in get_errors(own_ca.certificate, own_ca.key)
    assert code in get_errors(bare.pem, bare.key)
    refused = enable(bare.pem, bare.key)
    assert (refused.status_code, refused.json()["code"]) == (400, code)
    assert enable(bare.pem, bare.key, accept=[code]).status_code == 202


def test_the_page_asks_to_accept_a_ca_without_key_usage(visitor, demo):
    bare = authority("Bare", has_key_usage=False)
    given = {"ca_certificate": bare.pem, "ca_key": bare.key}
    page = visitor.post(ENABLE, given | {"intent": "plan"})
    assert "keyCertSign is missing from “CN=Bare”" in page.text
    fields = form_fields(page) | given
    assert visitor.post(ENABLE, fields).status == 422
    assert visitor.post(ENABLE, fields, accept="ca_without_key_usage").status == 302
