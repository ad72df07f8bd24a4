"""Adding an application on its page, in REST and as a command, on a fake cluster."""

import base64
import io
import re
import stat
import zipfile
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters.actions.authentication import read_auth
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.tls_state import TlsMode, TlsState
from clusters.models import AuthObservation, ClientCertificate, Cluster, Member
from clusters.models.tls.authorities import create_authority
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.auth.test_applications import add, logs_in, refusal
from tests.engine.auth.test_changes import enable
from tests.engine.conftest import ACTOR
from tests.engine.health.test_cluster_id import observe_page
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.web.conftest import Visitor

BASE = "/clusters/a/"
ADD = f"{BASE}auth/add-application/"
NOT_ENFORCED = "prefix_not_enforced"
PASSWORD = re.compile(r"export ETCD_PASSWORD=(\w+)")


@pytest.fixture
def operator(host, django_user_model):
    return Visitor(django_user_model.objects.create_user("sam"))


@pytest.fixture
def command(manage, monkeypatch, tmp_path):  # noqa: F811
    monkeypatch.chdir(tmp_path)
    return lambda *arguments: manage("add_application", "a", *arguments)


def boxes(page):
    return [box["value"] for box in page.root.all("input", name="accept")]


def test_the_page_shows_the_password_once_and_offers_to_enable(cluster, operator):
    assert boxes(operator.get(ADD)) == [NOT_ENFORCED]
    assert operator.post(ADD, name="app", prefix="").status == 422

    page = operator.post(ADD, name="app", prefix="", accept=NOT_ENFORCED)

    password = PASSWORD.search(page.text)[1]
    assert logs_in("app", password)
    assert "/app/hello" in page.root.id("application-examples").text
    assert page.root.id("docker-run").text.endswith("--env ETCD_PASSWORD IMAGE")
    path = page.root.id("not-enforced").one("a")["href"]
    (box,) = boxes(operator.get(f"{BASE}enable-auth/"))
    done = operator.post(path, accept=box, root_password="secret", repeated="secret")
    assert done.redirect_url == f"{BASE}auth/application/?name=app"
    again = operator.get(f"{BASE}auth/application/", name="app")
    assert 'username="app"' in again.root.id("application-examples").text
    assert password not in again.html
    assert "not enforced" not in again.text
    assert done.redirect_url in operator.get(f"{BASE}auth/").html


def test_the_page_holds_the_zip_of_a_certificate(create, finish, operator):
    finish(create(tls=True))

    page = operator.post(ADD, name="app", prefix="/<b>/")

    link = page.root.id("application-files")
    files = zipfile.ZipFile(io.BytesIO(base64.b64decode(link["href"].split(",")[1])))
    stored = ClientCertificate.objects.get().certificate
    assert (link["download"], files.read("client.crt").decode()) == (
        "a-app.zip",
        stored,
    )
    assert "/<b>/hello" in files.read("README.md").decode()
    assert "<b>" not in page.html
    assert "ETCD_PASSWORD" not in page.text


def test_the_page_asks_before_it_adds_a_wide_prefix(cluster, operator):
    enable()
    page = operator.post(ADD, name="app", prefix="/app")

    assert (page.status, boxes(page)) == (422, ["prefix_wide"])
    assert "keys such as /app2/x" in page.text
    assert "app" not in read_auth(ACTOR, "a").roles
    assert (
        operator.post(ADD, name="app", prefix="/app", accept=boxes(page)).status == 200
    )


def test_the_form_for_a_user_offers_the_roles_and_warns(cluster, operator):
    add()
    path, fields = (
        f"{BASE}auth/add-user/",
        {"name": "b", "password": "x", "repeated": "x"},
    )
    assert "app readwrite: the prefix /app/" in operator.get(path).text

    page = operator.post(path, fields)

    assert "has no role with permissions" in operator.get(page.redirect_url).text


def test_the_form_for_a_certificate_warns(create, finish, operator):
    finish(create(tls=True))
    enable()
    path = f"{BASE}certificates/new/"

    operator.client.post(path, {"name": "job"})

    serial = ClientCertificate.objects.get(name="job").serial
    assert "permission denied" in operator.get(path, part="live", issued=serial).text


def test_rest_returns_the_secrets_and_examples(create, finish, api):  # noqa: F811
    finish(create(tls=True))
    body = {"name": "patroni", "prefix": "/service/", "login": "password"}

    response = api.post("/clusters/a/applications/", body)

    added = response.json()
    assert response.status_code == 201
    assert "no-store" in response["Cache-Control"]
    assert logs_in("patroni", added["password"])
    assert "PRIVATE KEY" in added["certificate"]["key"]
    assert {each["language"] for each in added["examples"]} == {"curl", "patroni"}
    assert added["is_enforced"]
    repeated = api.post("/clusters/a/applications/", body).json()
    assert repeated["errors"]["accept"][0]["code"] == "application_exists"
    empty = api.post("/clusters/a/applications/", {"name": "b", "prefix": ""}).json()
    assert empty["errors"]["prefix"][0]["code"] == "required"


def test_rest_refuses_a_prefix_that_is_not_enforced(cluster, api):  # noqa: F811
    path, body = "/clusters/a/applications/", {"name": "app"}

    assert api.post(path, body).json()["errors"]["accept"][0]["code"] == NOT_ENFORCED
    assert not api.post(path, body | {"accept": [NOT_ENFORCED]}).json()["is_enforced"]


def test_the_result_of_a_create_leads_to_the_first_write(create, finish, operator):
    operation = finish(create(tls=True))
    form = operator.get(f"/operations/{operation.id}/").root.id("first-application")

    page = operator.post(form["action"], name=form.one("input", name="name")["value"])

    assert "Authentication is now on" in page.text
    for location in ("machine", "container"):
        block = page.root.id(f"first-write-{location}").text
        assert "PRIVATE KEY" in block
        assert block.endswith("put /app/hello world")
    assert "PRIVATE KEY" not in application_page(operator).html


def test_new_credentials_have_their_own_form(create, finish, operator):
    finish(create(tls=True))
    add()
    path = (
        application_page(operator).root.id("application-credentials").one("a")["href"]
    )

    form = operator.get(path)

    assert form.root.one("h1").text == "Get new credentials for app"
    done = operator.post(path, name="app", prefix="/app/", accept=boxes(form))
    assert (done.status, ClientCertificate.objects.count()) == (200, 2)


def test_the_command_ends_with_the_first_write(form, command):
    form(tls=True)

    done = command("app", "--to=-my files")

    assert "Authentication is now on" in done.out
    assert "(cd './-my files' && " in done.out
    assert done.out.endswith("put /app/hello world)\n")


def test_the_command_prints_the_password_and_an_example(cluster, command):
    refused = command("app").err
    assert "etcdpanel auth enable a" in refused
    assert f"--accept {NOT_ENFORCED}" in refused

    done = command(
        "app", "--prefix=/shop/", "--language=Go", f"--accept={NOT_ENFORCED}"
    )

    assert logs_in("app", PASSWORD.search(done.out)[1])
    assert '"/shop/hello"' in done.out
    assert "not enforced yet" in done.out
    assert "--accept application_exists" in command("app", "--prefix=/shop/").err


def test_the_command_writes_private_files_and_prints_no_key(form, command, tmp_path):
    form(tls=True)

    done = command("app", "--language=curl")

    assert stat.S_IMODE((tmp_path / "a-app/client.key").stat().st_mode) == 0o600
    assert "does not work" in done.out
    assert "--application app --language etcdctl" in done.out
    assert "put /app/hello world" in done.out
    assert "--force" in command("app", "--accept=application_exists").err
    assert "key" not in command("b", "--json", "--to=b").json()["certificate"]
    assert "PRIVATE KEY" in command("c", "--json").json()["certificate"]["key"]


def test_a_certificate_that_cannot_be_saved_is_revoked(form, command, tmp_path):
    form(tls=True)
    (tmp_path / "file").touch()

    failed = command("app", "--to=file/folder")

    assert failed.code != 0
    assert ClientCertificate.objects.get().revoked_at
    assert "--accept application_exists" in failed.err
    assert command("app", "--accept=application_exists").code == 0


def test_commands_warn_about_credentials_that_allow_nothing(form, command, manage):  # noqa: F811
    form(tls=True)
    enable()

    for done in (
        manage("issue_certificate", "a", "job"),
        manage("add_etcd_user", "a", "job", "--no-password"),
    ):
        assert done.code == 0
        assert "etcdpanel application add a NAME PREFIX" in done.err


def test_programs_get_the_example_with_a_login_after_enabling(cluster, manage, api):  # noqa: F811
    add()
    show = ("show_cluster", "a", "--application=app", "--language=python")
    assert "ETCD_PASSWORD" not in manage(*show).out

    enable()

    text = manage(*show).out
    assert all(part in text for part in ("ETCD_PASSWORD", '"app"', '"/app/hello"'))
    path = "/clusters/a/example/?language=python&application="
    assert api.found(f"{path}app")["text"] == text.strip()
    assert api.get(f"{path}other").status_code == 400


def test_a_later_certificate_has_examples_under_its_users_prefix(
    form,
    command,
    manage,  # noqa: F811
    tmp_path,
):
    form(tls=True)
    command("app", "--json")
    manage("add_etcd_user", "a", "job", "--no-password", "--role=app")
    enable()

    for name in ("app", "job"):
        assert manage("issue_certificate", "a", name).err == ""
        readme = (tmp_path / f"a-{name}/README.md").read_text()
        assert "put /app/hello world" in readme


@pytest.mark.usefixtures("command")  # for its temporary folder
def test_users_that_a_restore_made_unknown_are_read(
    create,
    finish,
    manage,  # noqa: F811
    api,  # noqa: F811
    operator,
):
    finish(create(tls=True))
    add()
    enable()
    observe_page(Cluster.objects.get())
    uses = (
        lambda: manage("show_cluster", "a", "--application=app").out,
        lambda: api.found("/clusters/a/example/?application=app")["text"],
        lambda: operator.get(f"{BASE}auth/application/", name="app").text,
    )
    for use in uses:
        AuthObservation.objects.all().delete()
        assert "put /app/hello world" in use()

    AuthObservation.objects.all().delete()
    assert "permission denied" not in manage("issue_certificate", "a", "app").err
    assert AuthObservation.objects.exists()
    AuthObservation.objects.all().delete()
    operator.get(f"{BASE}connect/")
    assert AuthObservation.objects.exists()


def test_users_that_cannot_be_read_are_not_called_missing(cluster, api, no_worker):  # noqa: F811
    add()
    no_worker()
    path = "/clusters/a/example/?application=app"
    assert "/app/hello" in api.found(path)["text"]

    AuthObservation.objects.all().delete()

    assert api.get(path).json()["code"] == "no_worker_answer"


def application_page(operator):
    return operator.get(f"{BASE}auth/application/", name="app")


def test_an_application_is_offered_a_certificate_after_enabling_tls(
    cluster,
    change,
    operator,
    manage,  # noqa: F811
):
    add()
    assert change("enable_tls").state == "succeeded"

    page = application_page(operator)

    notice = page.root.id("needs-certificate")
    assert "needs a certificate" in notice.text
    assert "shown once" not in page.text
    assert (
        "certificate issue a app)"
        in manage("show_cluster", "a", "--application=app").err
    )
    form = operator.get(notice.one("a")["href"]).root
    assert form.id("id_certificate_name")["value"] == "app"
    issue_certificate(ACTOR, "a", name="app")
    assert "shown once" in application_page(operator).text


def test_an_application_logs_in_as_a_valid_certificate(
    create,
    finish,
    operator,
    manage,  # noqa: F811
):
    finish(create(tls=True))
    add(login="password")
    enable()
    revoke_certificate(ACTOR, "a", issue_certificate(ACTOR, "a", name="app").serial)
    assert "curl -sS" in manage("show_cluster", "a", "--application=app").out
    assert "shown once" in application_page(operator).text

    ClientCertificate.objects.filter(for_gateway=False).delete()
    ClientCertificate.objects.update(expires_at=timezone.now() - timedelta(days=1))

    notice = application_page(operator).root.id("needs-certificate")
    assert "revoked, expired" in notice.text
    box = operator.get(notice.one("a")["href"]).root.one("input", name="for_gateway")
    assert box.has("checked")


def test_with_tls_on_only_some_members_it_says_to_finish_that(cluster, operator):
    add()
    create_authority(Cluster.objects.get(), 1)
    mixed = TlsState(mode=TlsMode.MIXED, trusted=(1,), issuer=1)
    Member.objects.filter(name="etcd1").update(tls=mixed.as_json())

    notice = application_page(operator).root.id("needs-certificate")

    assert "First finish enabling TLS" in notice.text
    assert notice.one("a")["href"] == f"{BASE}security/"
    assert refusal("other") == "tls_not_enabled"
