"""Restoring single keys that belong to Kubernetes."""

import json
from io import StringIO

import pytest
from django.core.management import call_command
from django.urls import reverse

from clusters.actions.backups import key_restore as restoring
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.etcd.revision_keys import RevisionKeys
from clusters.models import Operation
from tests.engine.keyspace import key_restore

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys

BOTH = ["kubernetes_keys", "encrypted_values"]
ENDPOINT = "masterleases/10.0.0.1"


@pytest.fixture
def registry(keys, client, ann):
    """Since the snapshot, a Secret has changed, and all other objects are gone."""
    keys.prefix = "/registry/"
    lease = keys.client.lease(3600)
    keys.put({ENDPOINT: b"k8s\0", "events/default/a": b"k8s\0"}, lease.id)
    keys.put(
        {
            "configmaps/default/a": b"k8s\0",
            "secrets/default/a": b"k8s:enc:aescbc:v1:key1:\xff:ciphertext",
            "secrets/default/b": b"k8s:enc:aescbc:v1:key1:ciphertext",
            "secrets/default/c": b"k8s:enc:kms:v2:vault:ciphertext",
        }
    )
    keys.take_snapshot()
    lease.revoke()
    keys.delete_all()
    keys.put({"secrets/default/c": b"k8s:enc:kms:v2:newer:ciphertext"})
    client.force_login(ann)
    yield keys
    keys.delete_all()


def post(client, keys, body, query=""):
    url = reverse("api:restore_keys", args=["prod", keys.snapshot.pk]) + query
    return client.post(url, body, content_type="application/json")


def read_messages(problems):
    return {each["code"]: each["message"] for each in problems}


def read_warnings(answer):
    return read_messages(answer["errors"].get("accept", ()))


def test_programs_are_warned_of_what_they_would_write_and_accept_it(registry, client):
    def preview(**body):
        return read_warnings(post(client, registry, body, "?dry_run=true").json())

    assert list(preview(prefix="/registry/configmaps/")) == ["kubernetes_keys"]
    assert preview(prefix="/registry/events/") == {}
    missing = preview(prefix="")["encrypted_values"]
    assert "2 of the values" in missing
    assert "names: aescbc:v1:key1 (2)." in missing
    assert "ciphertext" not in missing
    output = StringIO()
    arguments = ("--prefix=/", "--changed", "--dry-run", "--json")
    call_command("restore_keys", "prod", *arguments, stdout=output)
    changed = read_messages(json.loads(output.getvalue())["problems"])
    assert "aescbc:v1:key1 (2), kms:v2:vault (1)." in changed["encrypted_values"]

    body = {"prefix": "", "changed": True, "revision": registry.compare().revision}
    refused = post(client, registry, body)
    assert (refused.status_code, read_warnings(refused.json())) == (400, changed)
    assert post(client, registry, body | {"accept": BOTH}).status_code == 202


def test_a_comparison_that_fails_stops_no_restore(registry, client, monkeypatch):
    def fail(*_):
        raise ConflictError(say("No worker responded in time."), code="no_worker")

    monkeypatch.setattr(restoring, "run_comparison", fail)
    body = {"prefix": "/registry/", "revision": registry.compare().revision}
    accept = list(read_warnings(post(client, registry, body).json()))
    assert accept == ["kubernetes_keys"]
    assert post(client, registry, body | {"accept": accept}).status_code == 202


def test_pages_ask_for_acceptance(registry, client):
    query = f"?snapshot={registry.snapshot.pk}&prefix=/registry/"
    url, key = reverse("restore_keys", args=["prod"]), "/registry/secrets/default/a"
    page = client.get(url + query)
    diff = client.get(f"{url}diff/{query}&key={key}")
    assert list(page.context["warnings"]) == list(diff.context["warnings"]) == BOTH
    assert "never restored without their lease" in page.text

    form = {"revision": page.context["found"].revision, "key": key}
    refused = client.post(url + query, form | {"accept": BOTH[0]})
    assert refused.status_code == 422
    assert f'value="{key}" checked' in refused.text
    assert not Operation.objects.filter(kind="restore_keys").exists()
    assert client.post(url + query, form | {"accept": BOTH}).status_code == 302


@pytest.mark.guarantee
@pytest.mark.parametrize("expires_late", [False, True])
def test_the_address_of_an_api_server_never_becomes_permanent(
    registry, client, monkeypatch, expires_late
):
    body = {"prefix": "/registry/", "without_lease": True}
    preview = post(client, registry, body, "?dry_run=true").json()
    assert (preview["restored"], preview["lease_expired"]) == (4, 1)
    if expires_late:  # between its check and the write
        monkeypatch.setattr(RevisionKeys, "_has_lease", lambda *_: True)
    assert registry.restore(without_lease=True, accept=BOTH).explanation == (
        f"Restored 4 keys. Skipped 1 key (lease expired): /registry/{ENDPOINT}."
    )
    assert ENDPOINT not in registry.stored()
    assert registry.stored()["events/default/a"].lease == 0
