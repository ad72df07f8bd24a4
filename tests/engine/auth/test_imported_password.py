"""A Compose import with ETCD_ROOT_PASSWORD, in each interface, on a fake cluster."""

import pytest
from django.apps import apps

from clusters import actions
from clusters.actions.authentication import read_auth
from clusters.core.errors import ConflictError, Unavailable
from clusters.core.text import quote
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.models import Cluster, Operation
from clusters.queries.compose.import_preview import read_import
from tests.api.conftest import api, token, user  # noqa: F401 (fixtures)
from tests.engine.auth.test_applications import logs_in
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.web.conftest import Visitor

PASSWORD, CODE = "planted$root", "authentication_not_imported"
ENV = f"PW='{PASSWORD}'\n"
FILE = """
services:
  etcd:
    image: bitnami/etcd:3.6.17
    environment:
      ETCD_ROOT_PASSWORD: ${PW}
"""
TLS = """\
      ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
      ETCD_CERT_FILE: /server.crt
      ETCD_KEY_FILE: /server.key
"""


@pytest.fixture(autouse=True)
def _image(host, world):
    world.offer_image("quay.io/coreos/etcd:v3.6.17")


def start_import(text=FILE):
    view = read_import(text, name="a", hosts=["world"], env_file=ENV)
    return actions.import_cluster(ACTOR, view)


def stored_text():
    return str([list(model._base_manager.values()) for model in apps.get_models()])


@pytest.mark.parametrize(("more", "own"), [("", "etcdpanel"), (TLS, "panel")])
def test_it_ends_with_authentication_and_keeps_no_password(finish, caplog, more, own):
    caplog.set_level("DEBUG")
    operation = start_import(FILE + more)
    waiting = stored_text()

    assert finish(operation).state == "succeeded"

    state, login = read_auth(ACTOR, "a"), Cluster.objects.get().login
    assert (state.enabled, {*state.users}) == (True, {"root", own})
    assert logs_in("root", PASSWORD)
    assert (login and login.user) == (None if more else own)
    assert "planted" not in f"{waiting} {stored_text()} {caplog.text}"


@pytest.mark.parametrize("calls", range(1, 7))
def test_the_step_survives_an_interruption_after_any_call(finish, monkeypatch, calls):
    apply, made = FakeAuthStore.apply, []

    def apply_then_fail(store, call):
        apply(store, call)
        made.append(call)
        if len(made) == calls:
            raise Unavailable(quote("gone"), code="auth_unavailable")

    monkeypatch.setattr(FakeAuthStore, "apply", apply_then_fail)

    assert finish(start_import()).state == "succeeded"

    assert len(made) >= calls
    assert read_auth(ACTOR, "a").enabled
    assert logs_in("root", PASSWORD)


def test_a_retry_after_a_rollback_does_not_drop_it(finish, django_user_model):
    operation = start_import()
    actions.cancel_operation(ACTOR, operation.pk)
    finish(operation)

    with pytest.raises(ConflictError) as refused:
        actions.retry_operation(ACTOR, operation.pk)

    assert refused.value.code == CODE
    visitor = Visitor(django_user_model.objects.create_user("sam"))
    page = visitor.get(f"/operations/{operation.pk}/")
    assert "Import the file again" in page.text
    assert "Edit and try again" not in page.text


def test_no_preview_has_the_password(api, manage, tmp_path, django_user_model):  # noqa: F811
    (tmp_path / "compose.yml").write_text(FILE)
    (tmp_path / ".env").write_text(ENV)
    dry_run = ("import_cluster", str(tmp_path / "compose.yml"), "--name=a", "--dry-run")
    fields = {"compose": FILE, "env_file": ENV, "name": "a"}
    visitor = Visitor(django_user_model.objects.create_user("sam"))

    previews = (
        manage(*dry_run).out,
        manage(*dry_run, "--json").out,
        api.post("/clusters/import/?dry_run=true", fields).text,
        visitor.post("/clusters/import/preview/", fields).html,
    )

    for shown in previews:
        assert "Authentication is turned on" in shown
        assert "planted" not in shown


def test_a_form_that_is_shown_again_asks_for_the_env_file(django_user_model):
    visitor = Visitor(django_user_model.objects.create_user("sam"))
    fields = {
        "compose": FILE.replace("PW}", "PW:-weak}"),
        "env_file": ENV,
        "name": "A B",
    }

    page = visitor.post("/clusters/import/", fields)

    assert "The .env was cleared" in page.text
    assert "planted" not in page.html


def test_each_interface_refuses_an_unknown_password_until_accepted(
    api,  # noqa: F811
    manage,  # noqa: F811
    tmp_path,
    django_user_model,
):
    (file := tmp_path / "compose.yml").write_text(FILE)
    visitor = Visitor(django_user_model.objects.create_user("sam"))
    fields = {"compose": FILE, "name": "a"}

    assert f"--accept {CODE}" in manage("import_cluster", str(file), "--name=a").err
    assert CODE in api.post("/clusters/import/", fields).text
    assert visitor.post("/clusters/import/", fields).root.one("input", value=CODE)
    assert not Operation.objects.exists()

    assert visitor.post("/clusters/import/", fields, accept=CODE).status == 302
    assert Cluster.objects.get().login is None
