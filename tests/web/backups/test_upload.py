"""The snapshot upload form, submitted without JavaScript."""

import io

import pytest
from django.test import Client

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.models import Cluster, Operation, Restriction, Snapshot
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.builders import cluster_row
from tests.support.etcd_files.samples import database, sample, with_checksum

PATH = "/snapshots/upload/"


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


def named(content, name="shop.db"):
    file = io.BytesIO(content)
    file.name = name
    return file


def test_upload_redirects_to_the_restore_page(visitor, local):
    assert PATH in visitor.get("/snapshots/").html
    page = visitor.post(PATH, name="", file=named(sample()))
    row = Snapshot.objects.get()
    assert page.redirect_url == f"/snapshots/{row.pk}/restore/"
    page = visitor.get(page.redirect_url)
    assert page.root.id("id_name")["value"] == "shop"
    assert page.root.id("id_version")["value"].startswith("3.7.")
    assert "Uploaded on " in page.text
    assert "In place of" not in page.text
    visitor.post(f"/snapshots/{row.pk}/restore/", way="new", name="shop")
    assert Operation.objects.get(kind="create").request["snapshot"] == row.key


def test_snapshot_with_authentication_can_be_verified(visitor, local):
    page = visitor.post(PATH, name="", file=named(sample("3.6-login")))
    text = visitor.get(page.redirect_url).text
    assert "keeps the original users and passwords" in text
    assert "Verify now" in text
    visitor.post(f"/snapshots/{Snapshot.objects.get().pk}/prove/")
    assert Operation.objects.get().kind == "prove"


def test_snapshot_of_members_that_served_https_gets_tls_by_default(visitor, local):
    plain, secure = b'"clientURLs":["http://1', b'"clientURLs":["https://'
    file = with_checksum(database().replace(plain, secure))
    path = visitor.post(PATH, name="", file=named(file)).redirect_url
    visitor.post(path, way="new", name="secure")
    visitor.post(path, way="new", name="plain", tls_shown="1")
    states = dict(Cluster.objects.values_list("name", "tls"))
    assert (states["secure"]["mode"], states["plain"]) == ("on", {})


def test_the_list_calls_it_uploaded_and_not_deleted(visitor):
    visitor.post(PATH, name="", file=named(sample()))
    text = visitor.get("/snapshots/").root.id("snapshots").text
    assert "uploaded" in text
    assert "deleted" not in text


@pytest.mark.parametrize(
    ("content", "expected_error"),
    [
        (bytes(200_000), "This is not an etcd snapshot."),
        (sample()[:-100], "The file is truncated"),
        (b"", "Choose a file."),
    ],
)
def test_invalid_file_is_a_field_error(visitor, home, content, expected_error):
    page = visitor.post(PATH, name="shop", file=named(content) if content else "")
    assert page.status == 422
    assert expected_error in page.notes("file")
    assert page.root.id("id_name")["value"] == "shop"
    assert not Snapshot.objects.exists()
    assert not list(home.rglob("data"))


def test_invalid_name_is_a_field_error(visitor):
    page = visitor.post(PATH, name="A B", file=named(sample()))
    assert "a-z, 0-9 and hyphens" in page.notes("name")


def test_live_request_returns_only_the_form(visitor):
    page = visitor.post(f"{PATH}?part=live", name="", file=named(b"text"))
    assert page.html.strip().startswith("<form")


def test_upload_without_a_csrf_token_stores_nothing(ann, home):
    client = Client(enforce_csrf_checks=True)
    client.force_login(ann)
    response = client.post(PATH, {"name": "", "file": named(sample())})
    assert response.status_code == 403
    assert not Snapshot.objects.exists()
    assert not list(home.rglob("data"))


def test_viewer_cannot_upload(visitor, ann):
    Restriction.objects.create(user=ann)
    assert PATH not in visitor.get("/snapshots/").html
    assert visitor.get(PATH).status == 403


def test_the_restore_form_raises_a_small_quota_visibly(visitor, docker):
    path = visitor.post(PATH, name="", file=named(sample())).redirect_url
    row = Snapshot.objects.get()
    row.size = row.manifest["size"] = 3 << 30
    row.save()
    page = visitor.get(path)
    assert "the quota below is raised to 4.0" in page.text
    quota = "options.quota_backend_bytes"
    shown = page.root.id(f"id_{quota}")["value"]
    refused = visitor.post(path, way="new", name="shop", **{quota: ""})
    assert "fills the quota" in refused.notes(quota)
    visitor.post(path, way="new", name="shop", **{quota: shown})
    options = COMPACTION | NARROW_CORS | {"quota_backend_bytes": 4 << 30}
    assert Operation.objects.get().cluster.options == options


def test_an_error_in_the_restore_form_keeps_every_choice(visitor, docker):
    path = visitor.post(PATH, name="", file=named(sample("3.5"))).redirect_url
    typed = {"name": "back", "version": "3.6.17", "size": "2", "client_ports": "x"}
    page = visitor.post(path, way="new", accept="size_even", **typed)
    assert "is not a port" in page.notes("client_ports")
    assert {name: page.root.id(f"id_{name}")["value"] for name in typed} == typed
    assert 'value="size_even" checked' in page.html
    typed["client_ports"] = "14001-14002"
    visitor.post(path, way="new", accept="size_even", **typed)
    spec = Operation.objects.get().cluster.to_spec()
    assert spec.version == "3.6.17"
    assert [member.client_port for member in spec.members] == [14001, 14002]


def test_page_verifies_a_deleted_clusters_snapshot_unless_its_name_is_in_use(
    visitor, local, home
):
    row = store_snapshot(home)
    assert "Verify now" in visitor.get(f"/snapshots/{row.pk}/restore/").text
    namesake = cluster_row(row.cluster_name)
    assert "with another name" in visitor.post(f"/snapshots/{row.pk}/verify/").text
    namesake.delete()
    visitor.post(f"/snapshots/{row.pk}/verify/")
    assert Operation.objects.get().kind == "prove"
