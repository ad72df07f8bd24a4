"""Client certificates on the Security tab, and the Connect drawer with TLS."""

import io
import zipfile

import pytest
from django.contrib.sessions.models import Session
from django.utils import timezone

from clusters.core.auth.state import AuthState
from clusters.core.tls_state import INITIAL_TLS
from clusters.models import AuthObservation, ClientCertificate, Restriction, TlsDelivery
from clusters.models.tls.authorities import create_authority
from clusters.pki.inspection import describe
from tests.support import builders
from tests.web.conftest import Page

CONNECT = "/clusters/a/connect/"
TAB, ISSUE = "/clusters/a/security/", "/clusters/a/certificates/new/"


@pytest.fixture
def cluster(db):
    row = builders.cluster_row(tls=INITIAL_TLS.as_json())
    create_authority(row, 1)
    return row


def download(visitor, **fields):
    response = visitor.client.post(ISSUE, {"name": "app", **fields})
    assert response.headers["Content-Type"] == "application/zip"
    return response, zipfile.ZipFile(io.BytesIO(response.content))


def test_the_zip_has_private_files_and_filled_in_commands(visitor, cluster):
    response, archive = download(visitor)

    assert response.headers["Cache-Control"] == "no-store"
    assert 'filename="a-app.zip"' in response.headers["Content-Disposition"]
    modes = {one.filename: one.external_attr >> 16 & 0o777 for one in archive.filelist}
    assert modes == dict.fromkeys(
        ("ca.crt", "client.crt", "client.key", "README.md"), 0o600
    )
    assert "--endpoints=https://127.0.0.1:20000," in archive.read("README.md").decode()
    leaf = describe(archive.read("client.crt").decode())
    assert leaf.serial == ClientCertificate.objects.get().serial
    assert "PRIVATE" not in str([one.get_decoded() for one in Session.objects.all()])


def test_the_form_takes_a_lifetime_and_issues_gateway_certificates(visitor, cluster):
    _, archive = download(visitor, days=" 30 ", for_gateway="on")

    leaf = describe(archive.read("client.crt").decode())
    assert leaf.common_name == ""
    assert (leaf.not_after - ClientCertificate.objects.get().created_at).days in {
        29,
        30,
    }


def test_errors_appear_beside_their_fields(visitor, cluster):
    page = Page(visitor.client.post(ISSUE, {"name": "Root", "days": "soon"}))

    assert page.status == 422
    assert "reserved" in page.notes("name")
    assert "1 to 1825 days" in page.notes("days")
    assert page.root.id("id_certificate_name").get("value") == "Root"
    assert not ClientCertificate.objects.exists()


def test_revocation_names_its_limit_and_the_members_without_the_list(visitor, cluster):
    download(visitor)
    path = f"/clusters/a/certificates/{ClientCertificate.objects.get().serial}/revoke/"
    assert path in visitor.get(TAB).html
    assert "Open connections stay open" in visitor.get(path).text
    assert ClientCertificate.objects.get().revoked_at is None

    visitor.client.post(path)
    TlsDelivery.objects.exclude(member__name="etcd2").update(pending_since=None)

    page = visitor.get(TAB)
    assert "has not reached etcd2 yet" in page.root.id("revocation-pending").text
    assert "revoked" in page.root.id("client-rows").text
    assert path not in page.html
    TlsDelivery.objects.update(pending_since=None)
    assert "has not reached" not in visitor.get(TAB).text


def test_a_viewer_gets_the_ca_but_no_key(visitor, cluster):
    download(visitor)
    Restriction.objects.create(user=visitor.user)

    assert "/certificates/" not in visitor.get(TAB).html
    assert visitor.client.post(ISSUE, {"name": "mine"}).status_code == 403
    ca = visitor.get("/clusters/a/ca.crt").html
    assert ca == cluster.authorities.get().client_certificate


def test_a_cluster_without_tls_offers_no_certificates(visitor, db):
    builders.cluster_row()

    page = visitor.get(TAB)

    assert "client.key" not in page.html + visitor.get(CONNECT).html
    curl = visitor.get(CONNECT).root.id("example-machine-curl")
    assert "http://127.0.0.1:20000" in curl.text
    assert visitor.get(ISSUE).status == 409


def test_every_example_of_a_tls_cluster_uses_the_files(visitor, cluster):
    drawer = visitor.get(CONNECT).root.id("connect-content")

    assert "http://" not in drawer.text
    assert "without TLS" not in drawer.text
    assert "docker exec" not in drawer.text
    for client in ("curl", "python", "go", "patroni", "kubernetes"):
        assert "client.key" in drawer.id(f"example-machine-{client}").text
    assert "--key=client.key" in drawer.id("example-machine-etcdctl").text
    # The members advertise their containers' names, which Patroni cannot resolve.
    assert "use_proxies: true" in drawer.id("example-machine-patroni").text


@pytest.mark.parametrize("enabled", [True, False])
def test_examples_follow_authentication_before_the_next_check(
    visitor, cluster, enabled
):
    state = AuthState(enabled=enabled).as_json()
    AuthObservation.objects.create(cluster=cluster, state=state, seen_at=timezone.now())

    drawer = visitor.get(CONNECT).root.id("connect-content")

    assert ("/auth/authenticate" in drawer.id("example-machine-curl").text) == enabled
    patroni = drawer.id("snippet-machine-patroni")
    assert ("gateway certificate" in patroni.text) == enabled
    assert "--user" not in drawer.id("example-machine-etcdctl").text
