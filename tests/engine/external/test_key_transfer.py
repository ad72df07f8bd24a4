"""Search, export, import, copy and rename keys, on a real etcd."""

import json
import os
import random
from io import StringIO

import pytest
from django.core.management import call_command
from django.urls import reverse

from clusters.actions import Actor, create_token
from clusters.actions.keyspace import imports, staging
from clusters.actions.keyspace.export import export_prefix
from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.actions.keyspace.listing import list_keys
from clusters.actions.keyspace.search import search_keys
from clusters.actions.retry import retry_operation
from clusters.backups.key_restore import KeyWriter
from clusters.core.backups.key_import import ImportOptions
from clusters.core.errors import ConflictError, NotFoundError, PanelError, SpecError
from clusters.core.keyspace.encoding import prefix_end
from clusters.core.keyspace.errors import unconfirmed_error
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.core.keyspace.parameters import KeySearch
from clusters.engine import wiring
from clusters.engine.steps import restore_keys
from clusters.etcd.keyspace import export, scan
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.revision_keys import RevisionKeys
from clusters.models import ApiToken, AuditEntry, Operation
from clusters.models.operation import Via
from tests import builders
from tests.engine.conftest import ACTOR
from tests.engine.external import key_restore

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys

VALUES = {"a": b"no", "b/\xff": b"\0\xff", "c": b"", "d": b"x\r\ny\n\n"}
BINARY = {name.encode("latin-1"): value for name, value in VALUES.items()}


def read_export(prefix, *args):
    return b"".join(export_prefix(ACTOR, "prod", prefix, *args).chunks)


def stage(content):
    content = json.dumps(content).encode() if isinstance(content, dict) else content
    with staging.receive_keys(ACTOR, "prod") as incoming:
        return incoming.stage([content])


def run(keys, file_id, revision=0, accept=(), **options):
    subjects = (ACTOR, "prod", file_id, ImportOptions(**options))
    return keys.finish(import_keys(*subjects, revision=revision, accept=accept))


def under(keys, folder):
    found = keys.values().items()
    return {k.removeprefix(folder): v for k, v in found if k.startswith(folder)}


def staged_files():
    return staging.get_staging().list_names()


def test_a_scan_reads_each_key_once_and_counts_few(keys, monkeypatch):
    monkeypatch.setattr(scan, "_MAX_PAGE_KEYS", 16)
    monkeypatch.setattr(scan, "_MAX_COUNTED_PAGES", 4)
    rng, counted, read = random.Random(1), [], KeySession.range
    names = {b"f%d/key-%04d" % (n // 700, n) for n in range(3000)}
    names |= {rng.randbytes(rng.randint(1, 3)) for _ in range(500)} | {b"", b"\xff" * 3}
    keys.put(dict.fromkeys(names, b"v"))
    keys.client.put(prefix_end(keys.key("")), "outside")

    def counting(*args, **options):
        counted.append((response := read(*args, **options)).count)
        return response

    monkeypatch.setattr(KeySession, "range", counting)
    assert len(json.loads(read_export(keys.prefix, ExportFormat.JSON))) == len(names)
    assert sum(counted) < 15 * len(names)  # to the end of the prefix: 110 times


def test_a_search_continues_at_one_revision(keys):
    keys.put({f"routes/{n:03}": b'{"uri":"\\/api\\/v%d"}' % n for n in range(300)})
    wanted = {
        "prefix": keys.prefix,
        "name": "ROUTES/1",
        "value": "/API/v1",
        "limit": 60,
    }
    first = search_keys(ACTOR, "prod", KeySearch(**wanted))
    keys.delete("routes/199")
    rest = search_keys(ACTOR, "prod", KeySearch(cursor=first.cursor, **wanted))
    assert (first.searched, rest.searched, rest.total, rest.cursor) == (
        160,
        300,
        300,
        "",
    )
    found = [each.key for each in first.results + rest.results]
    assert found == [f"{keys.prefix}routes/{n}" for n in range(100, 200)]
    assert "v199" in rest.results[-1].preview
    entries = AuditEntry.objects.filter(action="key.search").values()
    assert len(entries) == 2
    assert "api" not in str(list(entries)).lower()
    keys.client.compact(keys.client.put(keys.key("z"), "").header.revision)
    with pytest.raises(ConflictError, match="compacted or restored before all keys"):
        search_keys(ACTOR, "prod", KeySearch(cursor=first.cursor, **wanted))


def test_a_read_only_token_searches_only_names(keys, client, ann):
    keys.put({"needle": b"secret"})
    token = create_token("ann", "t", read_only=True)

    def ask(**body):
        url, headers = (
            "/api/v1/clusters/prod/keys/search/",
            {"Authorization": f"Bearer {token}"},
        )
        return client.post(
            url, {"prefix": keys.prefix, **body}, "application/json", headers=headers
        )

    (found,) = ask(name="eed").json()["results"]
    assert (found["key"], found["preview"]) == (f"{keys.prefix}needle", None)
    assert ask(value="secret").json()["code"] == "token_read_only"
    assert ask().json()["errors"].keys() == {"name"}
    assert ask(name="a", cursor="1.2").json()["errors"].keys() == {"cursor"}


def test_a_list_has_details_and_detects_its_separator(keys):
    root = keys.prefix.strip("/")
    for name in ("/a/1", "/a/2", "-s:u:1", "-s:u:2", "-s:v", "-x.yaml"):
        keys.client.put(root + name, "value")

    def rows(prefix, **options):
        page = list_keys(ACTOR, "prod", root + prefix, separator=None, **options)
        return [
            (e.name.removeprefix(root), e.count, e.size, e.preview)
            for e in page.entries
        ]

    assert rows("", details="previews") == [
        ("-s:", 3, None, None),
        ("-x.yaml", None, 5, "value"),
        ("/", 2, None, None),
    ]
    assert rows("-s:", details="sizes") == [("u:", 2, None, None), ("v", None, 5, None)]
    assert AuditEntry.objects.filter(action="key.preview").count() == 1


def test_an_export_equals_etcdctls_and_ignores_later_writes(keys, monkeypatch):
    monkeypatch.setattr(export, "PART_BYTES", 1)
    keys.put(BINARY)
    keys.put({"leased": b"1"}, keys.client.lease(600).id)
    for prefix in (f"{keys.prefix}none", keys.prefix):
        expected = keys.etcd.etcdctl("get", "--prefix", prefix, "-w", "json")
        started = export_prefix(ACTOR, "prod", prefix)
        keys.put({"d": b"later"})
        assert b"".join(started.chunks).decode().strip() == expected.strip()
    started = export_prefix(ACTOR, "prod", keys.prefix)
    keys.client.compact(keys.client.put(keys.key("z"), "").header.revision)
    received = []
    with pytest.raises(ConflictError, match="compacted or restored"):
        received.extend(started.chunks)
    assert b"This export is incomplete" in received[-1]


@pytest.mark.parametrize("name", ExportFormat)
def test_an_import_under_a_new_prefix_has_equal_bytes(keys, name):
    keys.put({b"old/" + key: value for key, value in BINARY.items()} | {"other": b"1"})
    keys.put({"old/lock": b"1"}, keys.client.lease(600).id)
    file_id = stage(read_export(keys.prefix, name))
    (path,) = wiring.get_snapshot_catalog().folder.root.glob(".imports/*")
    assert path.stat().st_mode & 0o777 == 0o600
    done = run(
        keys, file_id, prefix=f"{keys.prefix}old/", new_prefix=f"{keys.prefix}new/"
    )
    assert under(keys, "new/") == VALUES
    assert done.explanation.startswith(
        "Wrote 4 keys. Skipped 1 key (attached to a lease)"
    )
    assert staged_files() == []


def test_a_preview_counts_and_a_racing_writer_wins(keys):
    keys.put({"same": b"1", "differs": b"1", "raced": b"1", "other": b"1"})
    file_id = stage(
        {"same": "1", "differs": "2", "raced": "2", "new": "2", "taken": "2"}
    )
    options = {"new_prefix": keys.prefix}
    found = preview_import(ACTOR, "prod", file_id, ImportOptions(**options))
    assert (found.added, found.changed, found.unchanged, found.others) == (2, 2, 1, 1)
    only_add = ImportOptions(keep_existing=True, **options)
    assert preview_import(ACTOR, "prod", file_id, only_add).kept == 2
    keys.put({"raced": b"theirs", "taken": b"theirs"})
    assert "Skipped 2 keys" in run(keys, file_id, found.revision, **options).explanation
    assert keys.values() == {
        "same": b"1",
        "other": b"1",
        "differs": b"2",
        "new": b"2",
        "raced": b"theirs",
        "taken": b"theirs",
    }


def test_a_lease_is_kept_only_in_its_own_cluster(keys):
    lease = keys.client.lease(600).id
    keys.put({"lock": b"1"}, lease)
    own = json.loads(read_export(keys.prefix))
    foreign = own | {"header": own["header"] | {"cluster_id": 1}}
    for folder, content in (("own/", own), ("foreign/", foreign)):
        prefixes = {"prefix": keys.prefix, "new_prefix": keys.prefix + folder}
        run(keys, stage(content), include_leased=True, **prefixes)
    leases = {name: kv.lease for name, kv in keys.stored().items()}
    assert leases == {"lock": lease, "own/lock": lease, "foreign/lock": 0}


def test_a_rename_deletes_only_copied_and_unchanged_keys(keys, monkeypatch):
    keys.put({f"old/{n:03}": b"v" for n in range(200)} | {"new/001": b"v"})
    keys.put({"old/lock": b"1"}, keys.client.lease(600).id)
    old, new, restore = f"{keys.prefix}old/", f"{keys.prefix}new/", KeyWriter.restore
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    for target in (old, f"{old}sub/", keys.prefix):
        with pytest.raises(SpecError, match="does not overlap"):
            run(keys, file_id, prefix=old, new_prefix=target, rename=True)

    def race(self, pairs):
        keys.put({"old/002": b"edited", "new/003": b"taken"})
        yield from restore(self, pairs)
        keys.delete("new/004")
        keys.put({"new/005": b"v"}, keys.client.lease(600).id)

    monkeypatch.setattr(KeyWriter, "restore", race)
    done = run(keys, file_id, prefix=old, new_prefix=new, rename=True)
    assert under(keys, "old/") == {
        "002": b"edited",
        "003": b"v",
        "004": b"v",
        "005": b"v",
        "lock": b"1",
    }
    assert len(under(keys, "new/")) == 199
    assert "Wrote 198 keys. Deleted 196 old keys." in done.explanation


def test_a_rename_continues_after_an_outage(keys, monkeypatch):

    keys.put({f"old/{n:03}": b"v" for n in range(130)})
    delete, failures = RevisionKeys.delete_all, [unconfirmed_error()]

    def lose_answer(self, deletes):
        result = delete(self, deletes)
        if failures:
            raise failures.pop()
        return result

    monkeypatch.setattr(RevisionKeys, "delete_all", lose_answer)
    monkeypatch.setattr(restore_keys, "_RETRY_SECONDS", 0)
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    done = run(keys, file_id, prefix=old, new_prefix=new, rename=True)
    assert done.explanation == "Wrote 130 keys. Deleted 130 old keys."
    assert (under(keys, "old/"), len(under(keys, "new/"))) == ({}, 130)


def test_bad_files_change_nothing_and_leave_nothing(keys, monkeypatch):
    for content, message in ((b"a: 1\nb: 2\na: 3\n", "key a more"), (b"{}", "no keys")):
        with pytest.raises(SpecError, match=message):
            stage(content)
    monkeypatch.setattr(staging, "MAX_FILE_BYTES", 8)
    with pytest.raises(SpecError, match="at most"):
        stage(b"a: 12345678")
    keys.allow_writes(is_allowed=False)
    with pytest.raises(ConflictError, match="read-only"):
        stage(b"a: 1")
    assert (staged_files(), Operation.objects.count()) == ([], 0)


def test_an_export_without_values_needs_acceptance(keys):
    keys.put({"a": b"1"})
    arguments = ("get", "--prefix", keys.prefix, "--keys-only", "-w", "json")
    with pytest.raises(SpecError, match="would erase"):
        run(keys, stage(keys.etcd.etcdctl(*arguments).encode()))


def test_an_import_that_skips_a_key_for_its_size_fails(keys):
    done = run(keys, stage({"a": "v" * 1_700_000, "b": "1"}), new_prefix=keys.prefix)
    assert (done.state, done.code) == ("failed", "value_too_large")
    assert keys.values() == {"b": b"1"}


def test_an_import_never_fills_the_quota(keys, monkeypatch):

    content = {f"{keys.prefix}{n}": "v" * 1000 for n in range(100)}
    monkeypatch.setattr(imports, "_get_space", lambda _: (100_000, 200_000))
    with pytest.raises(SpecError, match="left of its quota"):
        run(keys, stage(content))
    monkeypatch.setattr(imports, "_get_space", lambda _: (0, 200_000))  # out of date
    done = run(keys, stage(content))
    assert (done.state, done.code, keys.values()) == ("failed", "exceeds_quota", {})
    with pytest.raises(ConflictError, match="has been deleted"):
        retry_operation(ACTOR, Operation.objects.get().pk)


def test_staged_files_are_private_few_and_expire(keys, ann):
    actor, ids = Actor(user=ann, via=Via.FORM), []
    for _ in range(6):
        with staging.receive_keys(actor, "prod") as incoming:
            ids.append(incoming.stage([b"a: 1"]))
    assert len(staged_files()) == staging.MAX_FILES_PER_USER
    with pytest.raises(NotFoundError):
        preview_import(ACTOR, "prod", ids[-1], ImportOptions())
    import_keys(actor, "prod", ids[-1], ImportOptions())
    catalog = wiring.get_snapshot_catalog()
    for path in catalog.folder.root.glob(".imports/*"):
        os.utime(path, (0, 0))
    catalog.maintain()
    assert [name[-32:] for name in staged_files()] == [ids[-1]]


def test_a_limited_token_needs_both_clusters(keys, ann):
    builders.cluster_row("other")
    for allowed in ("prod", "other"):
        create_token("ann", allowed, clusters=[allowed])
        actor = Actor(user=ann, via=Via.REST, token=ApiToken.objects.get(name=allowed))
        with pytest.raises(PanelError) as refusal:
            staging.stage_copy(actor, "other", "prod", keys.prefix)
        assert refusal.value.code == "token_limited"


def test_rest_imports_once_and_copies(keys, client, ann):
    client.force_login(ann)
    url = f"{reverse('api:key_import', args=['prod'])}?new_prefix={keys.prefix}"
    dry = client.post(f"{url}&dry_run=true", "a: 010\n", "text/plain").json()
    assert (dry["added"], dry["errors"], staged_files()) == (1, {}, [])
    headers = {"Idempotency-Key": "one"}
    first = client.post(url, "a: 010\n", "text/plain", headers=headers).json()
    keys.finish(Operation.objects.get())
    assert client.post(url, "a: 010\n", "text/plain", headers=headers).json() == first
    assert client.post(url, "a: 2\n", "text/plain", headers=headers).status_code >= 400
    body = {"key": f"{keys.prefix}a", "new_prefix": f"{keys.prefix}ab", "rename": True}
    url, headers = reverse("api:key_copy", args=["prod"]), {"Idempotency-Key": "two"}
    copied = client.post(url, body, "application/json", headers=headers).json()
    keys.finish(Operation.objects.get(pk=copied["operation"]))
    assert client.post(url, body, "application/json", headers=headers).json() == copied
    assert (keys.values(), staged_files()) == ({"ab": b"010"}, [])


def test_commands_export_import_and_copy(keys, tmp_path):
    def command(*arguments):
        call_command(*map(str, arguments), stdout=(output := StringIO()))
        return output.getvalue()

    keys.put({"old/a": b"no"})
    file, old = tmp_path / "keys.yml", f"--prefix={keys.prefix}old/"
    assert command("export_keys", "prod", file, old).endswith(": 1\n")
    assert file.stat().st_mode & 0o777 == 0o600
    assert file.read_text() == f"{keys.prefix}old/a: 'no'\n"
    assert json.loads(command("export_keys", "prod", "-", old))["count"] == 1
    assert "Equal already: 1." in command("import_keys", "prod", file, "--dry-run")
    for name, *source in (("import_keys", file), ("copy_keys",)):
        new = f"--new-prefix={keys.prefix}{name}/"
        assert "To add: 1." in command(name, "prod", *source, old, new)
        keys.finish(Operation.objects.all()[0])
        assert under(keys, f"{name}/") == {"a": b"no"}
    assert staged_files() == []
