"""A transfer of keys affects exactly what the user chose, on a real etcd."""

import json
from io import StringIO

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.core.management import call_command
from django.urls import reverse

from clusters.actions.keyspace import staging
from clusters.actions.keyspace.export import export_prefix
from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.actions.keyspace.writes import delete_key, put_key
from clusters.core.backups.key_import import MAX_FILE_BYTES, ImportOptions
from clusters.core.errors import PanelError, SpecError
from clusters.management.terminal.local import LocalTerminal
from clusters.models import Operation
from tests.engine.conftest import ACTOR
from tests.engine.keyspace import key_restore
from tests.engine.keyspace.key_restore import stage
from tests.support.external.external_etcd import running_etcd
from tests.web.markup import parse

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys


def submit(client, page, intent, **edited):
    """Send the preview's form as a browser does, and return the next page."""
    form = parse(page.text).id("import-preview")
    sent = (x for x in form.all("input") if x["type"] != "checkbox" or x.has("checked"))
    fields = {each["name"]: each.get("value") for each in sent}
    return client.post(
        form["action"], fields | edited | {"intent": intent}, follow=True
    )


def listed(page, keys):
    rows = parse(page.text).id("import-keys").one("tbody").all("th")
    return [each.text.replace(keys.prefix, "") for each in rows]


def command(*arguments):
    """Return the exit code, and both outputs."""
    output, code = StringIO(), 0
    try:
        call_command(*map(str, arguments), stdout=output, stderr=output)
    except SystemExit as stop:
        code = stop.code
    return code, output.getvalue()


def problems(file_id, **options):
    found = preview_import(ACTOR, "prod", file_id, ImportOptions(**options))
    return {each.code: each for each in found.problems}


def test_a_narrowed_import_keeps_the_names(keys, client, ann):
    keys.put({"host": b"mine", "name": b"mine"})
    content = {keys.prefix + name: "new" for name in ("db/host", "db/name", "web/port")}
    file = SimpleUploadedFile("keys.json", json.dumps(content).encode())
    client.force_login(ann)
    page = client.post(
        reverse("key_import", args=["prod"]), {"file": file}, follow=True
    )

    page = submit(client, page, "import", prefix=f"{keys.prefix}db/")

    assert "Nothing was written" in page.text
    assert (listed(page, keys), Operation.objects.count()) == (
        ["db/host", "db/name"],
        0,
    )
    submit(client, page, "import")
    keys.finish(Operation.objects.get())
    assert keys.values() == {
        "host": b"mine",
        "name": b"mine",
        "db/host": b"new",
        "db/name": b"new",
    }


@pytest.mark.parametrize("folder", ["b/", "a/"])
def test_a_narrowed_copy_keeps_the_names_of_its_preview(keys, client, ann, folder):
    keys.put({"a/db/host": b"1", "a/host": b"2"})
    client.force_login(ann)
    url = f"{reverse('key_copy', args=['prod'])}?prefix={keys.prefix}a/"
    page = client.post(url, {"new_prefix": keys.prefix + folder}, follow=True)
    assert parse(page.text).one("h1").text == "Copy keys into prod"
    keys.delete("a/db/host")

    page = submit(client, page, "preview", prefix=f"{keys.prefix}a/db/")

    expected = "a/db/host → b/db/host" if folder == "b/" else "a/db/host"
    assert listed(page, keys) == [expected]


def test_only_an_option_removes_a_prefix(keys):
    keys.put({"a": b"mine"})
    file_id = stage({f"{keys.prefix}a": "1", f"/x{keys.prefix}b": "2"})
    blank = {"prefix": keys.prefix, "new_prefix": ""}
    assert not problems(file_id, **blank)["prefix_kept"].is_advisory
    found = preview_import(ACTOR, "prod", file_id, ImportOptions(**blank))
    assert [each.key for each in found.keys] == [f"{keys.prefix}a"]
    options = ImportOptions(prefix="/x", remove_prefix=True)
    keys.finish(operation := import_keys(ACTOR, "prod", file_id, options))
    assert keys.values() == {"a": b"mine", "b": b"2"}
    # As earlier releases stored it
    assert operation.request["options"] == {
        "prefix": "/x",
        "new_prefix": "",
        **dict.fromkeys(("keep_existing", "include_leased", "rename"), False),
    }


def test_a_preview_names_or_counts_each_change_in_every_interface(keys, client, ann):
    keys.put({f"old/{n:03}": b"1" for n in range(130)})
    keys.put({f"new/{n:03}": b"kept" for n in range(60)} | {"new/060": b"1"})
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    client.force_login(ann)
    body = {"prefix": old, "new_prefix": new, "rename": True, "keep_existing": True}
    url = f"{reverse('api:key_copy', args=['prod'])}?dry_run=true"

    found = client.post(url, body, "application/json").json()

    changes = [x for x in found["keys"] if x["action"] != "keep"]
    assert (len(changes), found["unlisted"], found["deleted"]) == (50, 20, 70)
    first = [changes[0][field] for field in ("old_key", "key", "action")]
    assert first == [f"{old}060", f"{new}060", "equal"]
    flags = (f"--prefix={old}", f"--new-prefix={new}", "--dry-run")
    _, shown = command("copy_keys", "prod", *flags)
    assert f"{old}000 -> {new}000\n" in shown
    assert "Not listed: 79\n" in shown


def test_doubtful_names_get_the_name_that_was_meant(keys):
    keys.put({"prompts/a": b"1", "prompts/b": b"1"})
    old, new = f"{keys.prefix}prompts", f"{keys.prefix}prompt"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    with pytest.raises(SpecError, match=f"with a slash: {old}/ and {new}/"):
        problems(file_id, prefix=old, new_prefix=new, rename=True)
    file_id = staging.stage_copy(ACTOR, "prod", "prod", f"{old}/a", is_key=True)
    found = problems(file_id, prefix=f"{old}/a", new_prefix="/r2/")
    assert "such as /r2/a." in str(found["separator_differs"].text)
    file_id = stage({"/" + "k" * 4095: "1"})
    assert "keys_too_long" not in problems(file_id)
    assert "keys_too_long" in problems(file_id, new_prefix="/")


def test_etcdctls_dump_of_deleted_keys_brings_them_back(keys):
    keys.put(values := {"a": b"1", "b": b"\xff"})
    arguments = ("del", "--prefix", keys.prefix, "--prev-kv", "-w", "json")
    file_id = stage(keys.etcd.etcdctl(*arguments).encode())
    keys.finish(import_keys(ACTOR, "prod", file_id, ImportOptions()))
    assert keys.values() == values


def test_an_empty_export_says_so_and_replaces_no_file(keys, client, ann, tmp_path):
    file, prefix = tmp_path / "good.json", f"--prefix={keys.prefix}"
    code, shown = command("export_keys", "prod", file, prefix)
    assert (code, f"No key has the prefix {keys.prefix}." in shown) == (0, True)
    file.write_text("good")
    code, shown = command("export_keys", "prod", file, prefix)
    assert (code, "export_empty" in shown, file.read_text()) == (2, True, "good")
    assert command("export_keys", "prod", file, prefix, "--accept=export_empty")[0] == 0
    assert "header" in file.read_text()
    client.force_login(ann)
    answer = client.get(
        reverse("api:key_export", args=["prod"]), {"prefix": keys.prefix}
    )
    assert answer["X-Warning-Codes"] == "export_empty"
    answer.close()
    with pytest.raises(SpecError, match=f"no wildcard: the prefix '{keys.prefix}' "):
        export_prefix(ACTOR, "prod", f"{keys.prefix}*")
    keys.put({"*": b"1"})
    assert export_prefix(ACTOR, "prod", f"{keys.prefix}*").total == 1


def test_a_file_that_is_too_large_is_not_read(keys, tmp_path, monkeypatch):
    with (path := tmp_path / "large.json").open("wb") as file:
        file.truncate(MAX_FILE_BYTES + 1)
    monkeypatch.delattr(LocalTerminal, "read_file")
    assert "at most 256 MiB" in command("import_keys", "prod", path)[1]


@pytest.mark.parametrize("line", ["3.5", "3.7"])
def test_a_limited_user_imports_what_it_may_write(connect, tmp_path, line):
    grants = {"/web/portal/": "readwrite", "/web/mobile/": "readwrite", "/fw/": "read"}
    with running_etcd(tmp_path, line=line) as limited:
        limited.etcdctl("put", "/fw/a", "0")
        limited.etcdctl("put", "/web/mobile/b", "0")
        limited.etcdctl("user", "add", "web:secret")
        limited.etcdctl("role", "add", "web")
        limited.etcdctl("user", "grant-role", "web", "web")
        for prefix, kind in grants.items():
            limited.etcdctl("role", "grant-permission", "web", kind, prefix, "--prefix")
        limited.enable_auth()
        limited.login = {"user": "web", "password": "secret"}
        with connect(limited) as keys:
            permitted = {"/web/portal/b": "1", "/web/mobile/b": "2"}
            subjects = (ACTOR, "prod", stage(permitted), ImportOptions())
            found = preview_import(*subjects)
            assert (found.added, found.changed, found.others) == (1, 1, None)
            assert keys.finish(import_keys(*subjects)).explanation == "Wrote 2 keys."

            file_id = stage({"/fw/a": "1", "/web/portal/c": "3"})
            done = keys.finish(import_keys(ACTOR, "prod", file_id, ImportOptions()))
            assert done.code == "key_permission_denied"
            assert done.explanation.endswith(
                "but not write them. Wrote 1 key. Skipped 1 key (no permission to "
                "write): /fw/a."
            )
            with pytest.raises(PanelError, match="may read these keys, but not write"):
                delete_key(ACTOR, "prod", "/fw/a", mod_revision=2)
            with pytest.raises(PanelError, match="no permission for these keys"):
                put_key(ACTOR, "prod", "/zone", b"1", mod_revision=0)
            with pytest.raises(PanelError, match="no permission to read /zone"):
                problems(stage(permitted | {"/zone": "1"}))
        assert limited.etcdctl("get", "/web/mobile/b") == "/web/mobile/b\n2\n"
