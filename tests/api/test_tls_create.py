"""Creating and exporting a cluster with TLS through REST."""

import json

from cryptography import x509

from clusters.actions.accounts.users import set_viewer
from clusters.models import (
    CertificateAuthority,
    Cluster,
    Event,
    Operation,
    PreflightCheck,
)
from clusters.models.tls.authorities import signing_pair
from tests.pki.authorities import intermediate
from tests.support import builders

CA = intermediate()
LONG_NAME = ".".join(["a" * 60] * 4)


def post(api, query="", **fields):
    return api.post(f"/clusters/{query}", {"name": "a", "hosts": ["local"], **fields})


def codes(response):
    assert response.status_code == 400, response.content
    return {
        name: [e["code"] for e in found]
        for name, found in response.json()["errors"].items()
    }


def test_a_request_that_declines_tls_gets_none_and_a_note(api, host):
    plan = post(api, "?dry_run=true", tls=False).json()
    assert (plan["tls"], plan["tls_note"][:6]) == (False, "No TLS")
    assert plan["reachability"].startswith("Any program or web page on")
    assert post(api, tls=False).status_code == 202
    cluster = api.found("/clusters/a/")
    assert (cluster["tls"], cluster["tls_state"]) == (False, "off")
    assert "tls" not in Operation.objects.get().request


def test_responses_show_tls_and_the_server_names(api, host):
    assert post(api, tls=True, server_names=["LB.test", LONG_NAME]).status_code == 202
    (row,) = api.found("/clusters/")["results"]
    assert (row["tls"], row["tls_state"]) == (True, "on")
    assert api.found("/clusters/a/")["server_names"] == ["lb.test", LONG_NAME]


def test_a_supplied_key_is_stored_only_encrypted(api, host):
    fields = CA.fields | {"ca_certificate": CA.chain + CA.key}
    responses = [post(api, query, **fields) for query in ("?dry_run=true", "")]
    assert [response.status_code for response in responses] == [200, 202]
    models = (Operation, PreflightCheck, Event, Cluster, CertificateAuthority)
    stored = json.dumps([list(model.objects.values()) for model in models], default=str)
    assert CA.key_line not in stored + "".join(r.content.decode() for r in responses)
    assert signing_pair(CertificateAuthority.objects.get(), "client").key == CA.key


def test_an_unusable_ca_creates_nothing(api, host):
    constraints = x509.NameConstraints([x509.DNSName("example.com")], None)
    for query in ("?dry_run=true", ""):
        refused = post(api, query, **intermediate(constraints).fields)
        assert codes(refused) == {"ca_certificate": ["ca_name_constraints"]}
        assert "localhost" in refused.json()["detail"]
    assert not Cluster.objects.exists()
    assert post(api, **CA.fields).status_code == 202
    assert codes(post(api, name="b", **CA.fields)) == {"ca_certificate": ["ca_in_use"]}


def test_a_rolled_back_create_is_retried_with_tls_unless_it_needs_a_key(api, host):
    def retry(**fields):
        pk = post(api, **fields).json()["operation"]
        builders.end(Operation.objects.get(pk=pk), "failed")
        Cluster.objects.all().delete()
        return api.post(f"/operations/{pk}/retry/")

    refused = retry(**CA.fields)
    assert (refused.status_code, refused.json()["code"]) == (409, "ca_key_missing")
    assert retry(tls=True, server_names=["lb.test"]).status_code == 202
    cluster = api.found("/clusters/a/")
    assert (cluster["tls"], cluster["server_names"]) == (True, ["lb.test"])


def test_keys_are_exported_only_on_request_and_never_to_viewers(api, host, user):
    post(api, tls=True)
    post(api, name="plain", tls=False)
    for form in ("compose", "commands", "systemd"):
        path = f"/clusters/a/export/?format={form}"
        files = api.get(path, Accept="application/json").json()["files"].values()
        assert all("/server.pem" in text and "--keys" in text for text in files)
        assert not any("PRIVATE" in text or "base64" in text for text in files)
        script = api.get(f"{path}&keys=true")
        assert (script.status_code, script["Cache-Control"]) == (200, "no-store")
        assert script.content.count(b"base64 -d") == 3
    assert codes(api.get("/clusters/plain/export/?keys=true")) == {
        "keys": ["no_keys_to_export"]
    }

    set_viewer(user, viewer=True)
    assert api.get("/clusters/a/export/").status_code == 200
    assert api.get("/clusters/a/export/?keys=true").status_code == 403
    api.client.force_login(user)
    assert api.client.get("/clusters/a/export/compose/a-keys.sh").status_code == 403
