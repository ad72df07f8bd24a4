"""Search, export, import, copy and rename keys, on a real etcd."""

import gzip
import json
import os
import random
from base64 import b64encode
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
from clusters.core.keyspace.encoding import key_from_text, prefix_end
from clusters.core.keyspace.errors import unconfirmed_error
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.parameters import KeySearch
from clusters.engine import wiring
from clusters.engine.steps import restore_keys
from clusters.etcd.keyspace import export, scan
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.revision_keys import RevisionKeys
from clusters.models import ApiToken, AuditEntry, Operation
from clusters.models.operation import Via
from clusters.queries.audit.filters import AuditFilter
from clusters.web.timeline import build_timeline
from tests.engine.conftest import ACTOR
from tests.engine.keyspace import key_restore
from tests.engine.keyspace.key_restore import stage
from tests.support import builders

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys

VALUES = {"a": b"no", "b/\xff": b"\0\xff", "c": b"", "d": b"x\r\ny\n\n"}
BINARY = {name.encode("latin-1"): value for name, value in VALUES.items()}


def read_export(prefix, *args):
    return b"".join(export_prefix(ACTOR, "prod", prefix, *args).chunks)


def run(keys, file_id, revision=0, accept=(), **options):
    subjects = (ACTOR, "prod", file_id, ImportOptions(**options))
    return keys.finish(import_keys(*subjects, revision=revision, accept=accept))


def under(keys, folder):
    found = keys.values().items()
    return {k.removeprefix(folder): v for k, v in found if k.startswith(folder)}


def warnings(file_id, **options):
    found = preview_import(ACTOR, "prod", file_id, ImportOptions(**options))
    return {each.code: str(each.text) for each in found.problems}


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
    rounded = own | {"header": {"revision": 1, "cluster_id": 1.484163906896518e19}}
    for folder, content, why in (
        ("own/", own, ""),
        ("foreign/", foreign, "another cluster"),
        ("rounded/", rounded, "rounded"),
    ):
        prefixes = {"prefix": keys.prefix, "new_prefix": keys.prefix + folder}
        found = warnings(stage(content), include_leased=True, **prefixes)
        done = run(keys, stage(content), include_leased=True, **prefixes)
        assert why in found.get("leases_dropped", "")
        assert why in done.advice
        assert ("1 key loses its lease" in done.explanation) == bool(why)
    leases = {name: kv.lease for name, kv in keys.stored().items()}
    assert leases == {
        "lock": lease,
        "own/lock": lease,
        "foreign/lock": 0,
        "rounded/lock": 0,
    }


def test_a_rename_deletes_only_copied_and_unchanged_keys(keys, monkeypatch):
    keys.put({f"old/{n:03}": b"v" for n in range(200)} | {"new/001": b"v"})
    keys.put({"old/lock": b"1"}, keys.client.lease(600).id)
    old, new, restore = f"{keys.prefix}old/", f"{keys.prefix}new/", KeyWriter.restore
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    for target in (old, f"{old}sub/", keys.prefix):
        with pytest.raises(SpecError, match=r"does not overlap|differs from"):
            run(keys, file_id, prefix=old, new_prefix=target, rename=True)

    def race(self, pairs):
        keys.put({"old/002": b"edited", "new/003": b"taken"})
        yield from restore(self, pairs)
        keys.delete("new/004")
        keys.put({"new/005": b"v"}, keys.client.lease(600).id)

    monkeypatch.setattr(KeyWriter, "restore", race)
    options = {"prefix": old, "new_prefix": new, "rename": True}
    done = run(keys, file_id, accept=list(warnings(file_id, **options)), **options)
    assert under(keys, "old/") == {
        "002": b"edited",
        "003": b"v",
        "004": b"v",
        "005": b"v",
        "lock": b"1",
    }
    assert len(under(keys, "new/")) == 199
    assert (
        "Wrote 198 keys. Deleted 196 old keys. 5 old keys remain." in done.explanation
    )
    assert (done.error_code, done.condition) == ("keys_skipped", "incomplete")
    assert done.title == "Rename keys of prod"


def test_a_rename_says_what_remains_and_the_page_keeps_leases(keys, client, ann):
    lease = keys.client.lease(600).id
    keys.put({"old/a": b"1", "new/equal": b"1"})
    keys.put({"old/lock": b"1", "old/equal": b"1"}, lease)
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    options = ImportOptions(prefix=old, new_prefix=new, rename=True)
    found = preview_import(ACTOR, "prod", file_id, options)
    assert (found.format, found.deleted, found.remaining) == ("copy", 1, 2)
    assert [each.code for each in found.problems] == ["old_keys_remain"]
    joined = warnings(file_id, prefix=old, new_prefix=new[:-1])
    assert f"becomes {keys.prefix}newlock" in joined["separator_differs"]
    client.force_login(ann)
    url = f"{reverse('key_copy', args=['prod'])}?prefix={old}"
    assert "include_leased" in client.post(url, {"new_prefix": new, "rename": 1}).url
    assert "include_leased" not in client.post(url, {"new_prefix": new}).url


def test_a_rename_warns_of_overwrites_and_names_the_key_that_it_skips(keys):
    keys.put({"old/a": b"old", "new/a": b"precious"})
    keys.put({"old/lock": b"1"}, keys.client.lease(600).id)
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    options = {"prefix": old, "new_prefix": new, "rename": True}
    found = warnings(file_id, **options)
    assert "overwrites: 1." in found["keys_overwritten"]
    assert "taken" not in found["old_keys_remain"]
    found = warnings(file_id, keep_existing=True, **options)
    assert "keys_overwritten" not in found
    assert "taken" in found["old_keys_remain"]
    done = run(keys, file_id, accept=["keys_overwritten", "old_keys_remain"], **options)
    assert keys.values() == {"new/a": b"old", "old/lock": b"1"}
    assert (done.state, done.condition) == ("succeeded", "incomplete")
    (phase,) = build_timeline(done).phases
    assert (phase.title, phase.steps[0].step.message) == ("Keys", "")
    assert f"(attached to a lease): {old}lock." in done.explanation
    assert "the file" not in str(done)


def test_the_audit_log_finds_a_rename_by_old_and_new_names(keys):
    keys.put({"old/01": b"1", "old/02": b"1"})
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    run(keys, file_id, prefix=old, new_prefix=new, rename=True)
    entries = AuditEntry.objects.filter(action="cluster.import_keys")

    def count(target):
        return entries.filter(AuditFilter(target=target).as_condition()).count()

    for name in ("old/01", "old/*", "old/0*", "new/02", "new/*", "*"):
        assert count(keys.prefix + name) == 1, name
    for name in ("other", "OLD/01", "older/*"):
        assert count(keys.prefix + name) == 0, name
    details = entries.get().new
    assert (details["renames"], details["prefix"], details["deleted"]) == (old, new, 2)
    run(keys, stage({"a": "1", "b": "1"}))  # these keys share no prefix
    assert count("b") == 1
    for name in "ab":
        keys.client.delete(name)


def test_a_rename_does_not_revive_a_lock_and_names_keys_outside_its_folder(keys):
    lease = keys.client.lease(900)
    keys.put({"app/a": b"1", "apple": b"1"})
    keys.put({"app/lock": b"1"}, lease.id)
    options = {"prefix": f"{keys.prefix}app", "new_prefix": f"{keys.prefix}shop"}
    file_id = staging.stage_copy(ACTOR, "prod", "prod", options["prefix"])
    assert "shople" in warnings(file_id, **options)["separator_differs"]
    lease.revoke()
    options |= {"rename": True, "include_leased": True}
    run(keys, file_id, accept=["separator_differs"], **options)
    assert set(keys.values()) == {"shop/a", "shople"}


def test_a_rename_does_not_bring_back_a_key_that_was_deleted_meanwhile(keys):
    keys.put({"old/kept": b"1", "old/gone": b"1"})
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    keys.delete("old/gone")
    done = run(keys, file_id, prefix=old, new_prefix=new, rename=True)
    assert (done.condition, set(keys.values())) == ("succeeded", {"new/kept"})
    assert "its old key was deleted meanwhile" in done.explanation


def test_a_rename_that_makes_secrets_unreadable_warns_and_can_be_reversed(keys):
    old, new = f"/registry{keys.prefix}", keys.prefix
    keys.client.put(f"{old}secret", b"k8s:enc:kms:v2:name:\xff")
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    options = {"prefix": old, "new_prefix": new}
    assert "encrypted_for_name" in warnings(file_id, **options)
    assert "kubernetes_keys_deleted" in warnings(file_id, rename=True, **options)
    accept = list(warnings(file_id, rename=True, **options))
    assert (
        run(keys, file_id, 0, accept, rename=True, **options).condition == "succeeded"
    )
    back = staging.stage_copy(ACTOR, "prod", "prod", new)
    options = {"prefix": new, "new_prefix": old, "rename": True}
    accept = list(warnings(back, **options))
    assert run(keys, back, accept=accept, **options).state == "succeeded"


def _random_file(rng, turn):
    """Return a file in any format, with text that its syntax may reinterpret."""
    pieces = [*"ab1/é😀", *"ab", " #", "#", "!", "&", "\\x2d", "null", '"', ": ", "\n "]

    def text():
        return "".join(rng.choices(pieces, k=rng.randint(0, 3)))

    pairs = {f"/{n}{text()}": text() for n in rng.sample(range(6), rng.randint(1, 4))}
    raw = [(key.encode(), value.encode()) for key, value in pairs.items()]
    kvs = [
        {"key": b64encode(k).decode(), "value": b64encode(v).decode(), "lease": lease}
        for (k, v), lease in zip(raw, rng.choices([0, 0, 7], k=4), strict=False)
    ]
    forms = (
        json.dumps({key: value or None for key, value in pairs.items()}),
        json.dumps({"kvs": kvs, "count": 3}),
        "".join(f"{key}: {value}\n" for key, value in pairs.items()),
        "".join(f"{key.hex()}\n{value.hex()}\n" for key, value in raw),
    )
    return forms[turn % len(forms)].encode(rng.choice(["utf-8", "utf-16"]))


def test_the_keys_written_equal_those_previewed(keys):
    rng, formats = random.Random(60), set()
    for turn in range(12):
        try:
            file_id = stage(_random_file(rng, turn))
        except SpecError:
            continue
        flags = {n: rng.random() < 0.3 for n in ("keep_existing", "include_leased")}
        options = ImportOptions(prefix="/", new_prefix=keys.prefix, **flags)
        before, found = keys.stored(), preview_import(ACTOR, "prod", file_id, options)
        codes = [each.code for each in found.problems]
        keys.finish(import_keys(ACTOR, "prod", file_id, options, accept=codes))
        written = [kv for name, kv in keys.stored().items() if before.get(name) != kv]
        assert len(written) == found.added + found.changed
        assert [(kv.key, short_preview(kv.value), len(kv.value)) for kv in written] == [
            (key_from_text(each.key), each.value, each.size) for each in found.samples
        ]
        formats.add(found.format)
    assert formats == {"etcdctl", "json", "yaml", "workbench"}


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
    for content, message in (
        (b"a: 1\nb: 2\na: 3\n", "key a more"),
        (b"{}", "no keys"),
        (gzip.compress(b"a: 1"), "gzip"),
    ):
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
        run(keys, file_id := stage(keys.etcd.etcdctl(*arguments).encode()))
    keys.delete("a")
    assert "empty_values" in warnings(file_id)
    assert run(keys, file_id).state == "succeeded"


def test_an_import_that_skips_a_key_for_its_size_fails(keys):
    file_id = stage({"a": "v" * 1_700_000, "b": "1"})
    found = warnings(file_id, new_prefix=keys.prefix)
    assert f"1, such as {keys.prefix}a." in found["keys_too_large"]
    done = run(keys, file_id, new_prefix=keys.prefix)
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
    sample = {"key": f"{keys.prefix}a", "old_key": "a", "value": "010", "size": 3}
    assert (dry["format"], dry["samples"]) == ("yaml", [sample])
    assert "warnings" not in dry
    nested = client.post(
        f"{url}&dry_run=true&nested_json=true", '{"a":[1],"b":null}', "text/plain"
    ).json()
    assert nested["samples"][0]["value"] == "[1]"
    assert [each["code"] for each in nested["warnings"]] == ["file_ambiguous"]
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
    shown = command("import_keys", "prod", file, old, "--new-prefix=/x/", "--dry-run")
    assert '/x/a = "no" (2 B)\nRead as: a YAML map' in shown
    for name, *source in (("import_keys", file), ("copy_keys",)):
        new = f"--new-prefix={keys.prefix}{name}/"
        assert "To add: 1." in command(name, "prod", *source, old, new)
        keys.finish(Operation.objects.all()[0])
        assert under(keys, f"{name}/") == {"a": b"no"}
    assert staged_files() == []
