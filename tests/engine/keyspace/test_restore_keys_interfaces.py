"""The pages, REST routes and commands that compare and restore single keys."""

import json
import uuid
from io import StringIO

import pytest
from django.core.management import call_command
from django.urls import reverse

from clusters.actions import Actor, create_token
from clusters.actions.backups.key_comparison import compare_snapshot
from clusters.core.backups.key_comparison import ComparisonQuery
from clusters.core.backups.key_validation import OTHER_CLUSTER
from clusters.core.errors import NotFoundError
from clusters.models import ApiToken, AuditEntry, Operation, Snapshot
from clusters.models.operation import Via
from tests.engine.keyspace import key_restore
from tests.management import conftest as commands

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys
manage = commands.manage

SCRIPT = "<script>1</script>"


@pytest.fixture
def mistake(keys, client, ann):
    """Two keys are deleted and one is changed since the snapshot."""
    keys.put({"a": b"1", SCRIPT: SCRIPT.encode() + b"\xc2\x9b", "c": b'{"n": 1}'})
    keys.take_snapshot()
    keys.delete("a", SCRIPT)
    keys.put({"c": b'{"n": 2}'})
    client.force_login(ann)
    return keys


def finish_latest(keys):
    return keys.finish(Operation.objects.filter(kind="restore_keys")[0]).explanation


def test_pages_compare_and_restore(mistake, client):
    start = client.get(reverse("snapshot_restore_keys", args=[mistake.snapshot.pk]))
    url = f"{start.url}&prefix={mistake.prefix}"
    page = client.get(url)
    params = {"snapshot": mistake.snapshot.pk, "key": mistake.prefix + SCRIPT}
    diff = client.get(reverse("restore_keys_diff", args=["prod"]), params)
    for response in (page, diff):
        assert SCRIPT not in response.text
        assert "&lt;script&gt;1" in response.text
        assert "no-store" in response["Cache-Control"]
    assert "Restore 2 missing keys" in page.text
    form = {"revision": page.context["found"].revision, "which": "selected"}
    assert client.post(url, form).status_code == 422
    assert client.post(url, form | {"key": mistake.prefix + "c"}).status_code == 302
    assert finish_latest(mistake) == "Restored 1 key."
    assert client.post(url, form | {"which": "missing"}).status_code == 302
    assert finish_latest(mistake) == "Restored 2 keys."
    assert "the same keys and values" in client.get(url).text


def test_page_preselects_the_last_snapshot_before_a_delete(mistake, client):
    earlier = mistake.snapshot
    mistake.take_snapshot()
    url = reverse("restore_keys", args=["prod"])
    page = client.get(url, {"before": mistake.snapshot.revision - 1})
    assert f'value="{earlier.pk}" selected' in page.text


def test_page_of_an_uploaded_snapshot_asks_for_the_cluster(mistake, client):
    Snapshot.objects.update(cluster_uuid=uuid.uuid4())
    url = reverse("snapshot_restore_keys", args=[mistake.snapshot.pk])
    assert "Cluster to compare with" in client.get(url).text
    url = client.get(url, {"cluster": "prod"}).url + f"&prefix={mistake.prefix}"
    assert "I accept: the keys come from another cluster" in client.get(url).text
    api = reverse("api:restore_keys", args=["prod", mistake.snapshot.pk])
    for accept, codes in (([], [OTHER_CLUSTER]), ([OTHER_CLUSTER], [])):
        body = {"prefix": mistake.prefix, "accept": accept}
        found = client.post(f"{api}?dry_run=true", body, "application/json").json()
        assert [each["code"] for each in found["errors"].get("accept", ())] == codes
    output = StringIO()
    arguments = (str(mistake.snapshot.pk), "--cluster=prod", "--prefix=", "--dry-run")
    call_command("restore_keys", *arguments, stdout=output)
    assert f"{OTHER_CLUSTER}: This snapshot was not taken" in output.getvalue()
    mistake.allow_writes(is_allowed=False)
    assert "Restore 2 missing keys" not in client.get(url).text


def test_rest_compares_and_restores(mistake, client):
    subjects = ["prod", mistake.snapshot.pk]
    query = {"prefix": mistake.prefix, "limit": 2}
    first = client.get(reverse("api:compare_snapshot", args=subjects), query).json()
    assert (first["counts"]["missing"], len(first["results"])) == (2, 2)
    last = client.get(first["next"]).json()
    assert (last["results"][0]["state"], last["next"]) == ("changed", None)
    url = reverse("api:diff_snapshot_key", args=subjects)
    diff = client.get(url, {"key": mistake.prefix + "c"}).json()
    assert (diff["format"], diff["lines"][3]) == ("json", '+  "n": 1')
    assert client.get(url, {"key": "nowhere"}).status_code == 404

    def post(body, query=""):
        url = reverse("api:restore_keys", args=subjects) + query
        return client.post(url, body, content_type="application/json")

    body = {"prefix": mistake.prefix, "changed": True}
    assert post(body, "?dry_run=true").json()["restored"] == 3
    assert "keys" in post({"keys": ["nowhere"]}, "?dry_run=true").json()["errors"]
    assert "prefix" in post({"prefix": "/typo/"}, "?dry_run=true").json()["errors"]
    assert "revision" in post(body).json()["errors"]
    assert "keys" in post({"revision": 1}).json()["errors"]
    assert not Operation.objects.filter(kind="restore_keys").exists()
    assert post(body | {"revision": first["revision"]}).status_code == 202
    assert finish_latest(mistake) == "Restored 3 keys."
    entry = AuditEntry.objects.get(action="cluster.restore_keys", outcome="succeeded")
    assert entry.target == str(mistake.snapshot.pk)
    assert entry.new["prefix"] == mistake.prefix


def test_commands_compare_and_restore(mistake, capsys):
    def run(command, *arguments):
        output = StringIO()
        call_command(command, "prod", *arguments, stdout=output)
        return output.getvalue()

    prefix = f"--prefix={mistake.prefix}"
    listing = run("compare_snapshot", prefix, "--limit=1")
    assert "2 missing, 1 changed, 0 added, 0 unchanged" in listing
    assert "--after=" in listing
    assert f"Using snapshot {str(mistake.snapshot.pk)[:8]}," in capsys.readouterr().err
    diff = run("compare_snapshot", f"--key={mistake.prefix}{SCRIPT}")
    assert f"+{SCRIPT}\\x9b" in diff
    assert "Keys to restore: 2" in run("restore_keys", prefix, "--dry-run")
    assert mistake.values().keys() == {"c"}
    assert json.loads(run("restore_keys", prefix, "--json"))["kind"] == "restore_keys"
    assert finish_latest(mistake) == "Restored 2 keys."


def test_a_restore_that_skips_a_key_fails_in_every_interface(mistake, client, manage):
    operation = mistake.request_restore()
    mistake.put({"a": b"later"})
    mistake.finish(operation)

    assert mistake.values().keys() == {"a", "c", SCRIPT}
    shown = manage("show_operation", str(operation.pk), "--follow")
    assert (shown.code, "State: incomplete" in shown.out) == (1, True)
    assert manage("show_operation", str(operation.pk), "--follow", "--json").code == 1
    answer = client.get(f"/api/v1/operations/{operation.pk}/").json()
    assert (answer["state"], answer["code"]) == ("failed", "keys_skipped")
    page = client.get(reverse("operation", args=[operation.pk])).text
    assert "Restored 1 key. Skipped 1 key (written after the comparison)" in page
    assert ("incomplete" in page, "Try again" in page) == (True, False)


def test_limited_token_cannot_read_the_snapshot_of_another_cluster(mistake, ann):
    create_token(ann.username, "limited", clusters=["prod"])
    actor = Actor(user=ann, via=Via.REST, token=ApiToken.objects.get())
    arguments = (actor, "prod", mistake.snapshot.pk, ComparisonQuery())
    assert compare_snapshot(*arguments).counts.missing >= 2
    Snapshot.objects.update(cluster_uuid=uuid.uuid4())
    with pytest.raises(NotFoundError):
        compare_snapshot(*arguments)
