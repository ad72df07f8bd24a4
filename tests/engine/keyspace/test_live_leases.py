"""No write of the panel takes a key's lease away, on a real etcd."""

import pytest
from django.urls import reverse

from clusters.actions.backups.key_restore import preview_key_restore
from clusters.actions.keyspace import staging
from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.core.backups.key_import import ImportOptions
from clusters.core.backups.key_restore import KeySelection
from clusters.queries.advisory import collect_advisory
from tests.engine.conftest import ACTOR
from tests.engine.keyspace import key_restore
from tests.engine.keyspace.key_restore import stage

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys

ACCEPT = ["leased_targets"]


def contents(keys):
    return {name: (kv.value, kv.lease) for name, kv in keys.stored().items()}


def stage_old(keys, **options):
    """Return the arguments of a copy from `old/` to `new/`."""
    old, new = f"{keys.prefix}old/", f"{keys.prefix}new/"
    file_id = staging.stage_copy(ACTOR, "prod", "prod", old)
    return ACTOR, "prod", file_id, ImportOptions(prefix=old, new_prefix=new, **options)


@pytest.mark.parametrize("lease_in_file", [None, "7"])
def test_an_import_keeps_the_lease_of_a_key_that_it_overwrites(keys, lease_in_file):
    lease = keys.client.lease(600)
    keys.put({"node": b"up"}, lease.id)
    value = {"value": "draining", "lease": "7"} if lease_in_file else "draining"
    file_id = stage({f"{keys.prefix}node": value})
    subjects = (ACTOR, "prod", file_id, ImportOptions(include_leased=True))

    found = preview_import(*subjects)
    done = keys.finish(import_keys(*subjects, revision=found.revision))

    assert (found.changed, found.leased_targets) == (1, 1)
    assert [each.code for each in found.problems] == ["leases_kept"]
    assert done.explanation == "Wrote 1 key."
    assert contents(keys) == {"node": (b"draining", lease.id)}
    lease.revoke()
    assert contents(keys) == {}


@pytest.mark.parametrize("rename", [False, True])
@pytest.mark.parametrize("value", [b"theirs", b"1"])
def test_a_copy_leaves_a_leased_target_alone_until_accepted(keys, rename, value):
    lease = keys.client.lease(600).id
    keys.put({"old/a": b"1", "old/b": b"2"})
    keys.put({"new/a": value}, lease)
    is_affected = rename or value != b"1"

    found = preview_import(*(subjects := stage_old(keys, rename=rename)))
    done = keys.finish(import_keys(*subjects, revision=found.revision))

    assert (found.added, found.changed, found.deleted) == (1, 0, int(rename))
    assert ("leased_targets" in [each.code for each in found.problems]) == is_affected
    assert (done.error_code == "keys_skipped") == is_affected
    assert (f"leased_targets): {keys.prefix}new/a" in done.explanation) == is_affected
    others = {"new/b": (b"2", 0)} | ({} if rename else {"old/b": (b"2", 0)})
    assert contents(keys) == others | {"old/a": (b"1", 0), "new/a": (value, lease)}

    done = keys.finish(import_keys(*stage_old(keys, rename=rename), accept=ACCEPT))

    assert done.condition == "succeeded"
    assert done.title == ("Rename keys of prod" if rename else "Copy keys into prod")
    source = {} if rename else {"old/a": (b"1", 0)}
    assert contents(keys) == others | source | {"new/a": (b"1", lease)}


def test_a_renamed_key_keeps_its_lease_unless_its_target_has_one(keys):
    own, other = (keys.client.lease(600).id for _ in range(2))
    keys.put({"old/free": b"1", "old/taken": b"1"}, own)
    keys.put({"new/taken": b"theirs"}, other)
    subjects = stage_old(keys, rename=True, include_leased=True)
    assert keys.finish(import_keys(*subjects, accept=ACCEPT)).condition == "succeeded"
    assert contents(keys) == {"new/free": (b"1", own), "new/taken": (b"1", other)}


def test_a_lease_that_begins_or_ends_after_the_preview_stops_that_key(keys):
    ending, beginning = keys.client.lease(600), keys.client.lease(600).id
    names = ("ends", "begins", "appears", "equal", "calm")
    keys.put({f"old/{name}": b"1" for name in names} | {"new/begins": b"0"})
    keys.put({"new/ends": b"0"}, ending.id)
    subjects = stage_old(keys, rename=True)
    found = preview_import(*subjects, accept=ACCEPT)
    ending.revoke()
    keys.put({"new/begins": b"0", "new/appears": b"0", "new/equal": b"1"}, beginning)

    accept = [*ACCEPT, "keys_overwritten"]
    done = keys.finish(import_keys(*subjects, revision=found.revision, accept=accept))

    assert done.error_code == "keys_skipped"
    assert contents(keys) == {f"old/{name}": (b"1", 0) for name in names[:4]} | {
        "new/begins": (b"0", beginning),
        "new/appears": (b"0", beginning),
        "new/equal": (b"1", beginning),
        "new/calm": (b"1", 0),
    }


def test_a_copy_skips_sources_that_were_written_after_its_preview(keys):
    keys.put({"old/shown": b"1"})
    revision = preview_import(*stage_old(keys, rename=True)).revision
    keys.put({"old/later": b"1"})
    done = keys.finish(import_keys(*stage_old(keys, rename=True), revision=revision))
    assert f"after the comparison): {keys.prefix}old/later" in done.explanation
    assert keys.values() == {"new/shown": b"1", "old/later": b"1"}


def test_a_restore_leaves_a_leased_target_alone_until_accepted(keys, client, ann):
    keys.put({"a": b"1", "b": b"1"})
    keys.take_snapshot()
    lease = keys.client.lease(600).id
    keys.put({"a": b"2"}, lease)
    keys.put({"b": b"2"})
    selection = KeySelection(prefix=keys.prefix, changed=True)
    with collect_advisory() as notes:
        found = preview_key_restore(ACTOR, "prod", keys.snapshot.pk, selection)
    assert (found.restored, found.left_alone) == (1, 1)
    assert [each.code for each in notes] == ["leased_targets"]
    client.force_login(ann)
    query = {"snapshot": keys.snapshot.pk, "prefix": keys.prefix}
    page = client.get(reverse("restore_keys", args=["prod"]), query)
    assert 'name="accept" value="leased_targets"' in page.text

    assert keys.restore(changed=True).error_code == "keys_skipped"
    assert contents(keys) == {"a": (b"2", lease), "b": (b"1", 0)}
    assert keys.restore(changed=True, accept=ACCEPT).explanation == "Restored 1 key."
    assert contents(keys) == {"a": (b"1", lease), "b": (b"1", 0)}


def test_an_earlier_value_keeps_the_lease_and_the_editor_reports_its_end(
    keys, client, ann
):
    keys.put({"a": b"early"})
    early, lease = keys.stored()["a"].mod_revision, keys.client.lease(600)
    keys.put({"a": b"late"}, lease.id)
    client.force_login(ann)
    url = f"{reverse('key_edit', args=['prod'])}?key={keys.prefix}a&from={early}"
    form = {"value": "early", "mod_revision": early + 1, "lease": f"{lease.id:x}"}
    assert "The key keeps its lease" in client.get(url).text
    assert client.post(url, form).status_code == 302
    assert contents(keys) == {"a": (b"early", lease.id)}
    lease.revoke()
    assert "never expires" in client.post(url, form).text
    assert contents(keys) == {}
