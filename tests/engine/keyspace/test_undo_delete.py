"""The undo of a delete restores that delete's keys and no others, on a real etcd."""

import shlex
from datetime import timedelta

import pytest

from clusters.actions.backups import deleted_keys, point_in_time
from clusters.actions.backups.undo_delete import (
    UndoRequest,
    preview_delete_undo,
    undo_delete,
)
from clusters.actions.keyspace import staging
from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.core.backups.key_import import ImportOptions
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import SpecError
from clusters.engine.health import full_check
from clusters.etcd.keyspace import past_keys, past_values
from clusters.models import Operation
from clusters.queries.backups import past_deletes
from tests.engine.change_log import change_logs
from tests.engine.change_log.test_change_log import compact, current
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.keyspace import key_restore
from tests.management import conftest as commands
from tests.web import conftest as pages

pytestmark = pytest.mark.real

broker, etcd, process_host = key_restore.broker, key_restore.etcd, backups.process_host
connect, keys, log = key_restore.connect, key_restore.keys, change_logs.log
short_cycles, manage, visitor = change_logs.short_cycles, commands.manage, pages.visitor

KEYS, RESTORE = "/clusters/prod/keys/", "/clusters/prod/restore/"
API = "/api/v1/clusters/prod/"


@pytest.fixture(autouse=True)
def check_at_once(keys, monkeypatch):
    """No health monitor runs, for which the choice of a moment would wait."""
    monkeypatch.setattr(
        point_in_time,
        "refresh_observation",
        lambda _: full_check.observe_cluster(keys.cluster),
    )


def fill(keys, *names):
    keys.put({name: name.encode() for name in names})


def delete_folder(keys, name):
    keys.client.delete_prefix(keys.key(name))
    return current(keys)


def link(element, text):
    return next(a["href"] for a in element.all("a") if a.text == text)


def send(visitor, url, form, **changes):
    """Post the form's fields as a browser would."""
    fields = {}
    for one in form.all("input"):
        if one["type"] != "checkbox" or one.has("checked"):
            fields.setdefault(one["name"], []).append(one["value"])
    return visitor.post(url, fields | changes)


def confirm(visitor, url, **changes):
    return send(visitor, url, visitor.get(url).root.one("main").one("form"), **changes)


def listed(keys, page, group="returning-keys"):
    names = page.root.id(group).all("code")
    return [one.text.removeprefix(keys.prefix) for one in names]


def finish_last(keys):
    return keys.finish(Operation.objects.order_by("created_at").last())


def restore(keys, visitor, url, **changes):
    """Return the keys that the preview names, and the finished operation."""
    page = visitor.get(url)
    form = page.root.id("restore-past-keys")
    assert send(visitor, url, form, way="keys", **changes).status == 302
    return listed(keys, page), finish_last(keys)


def undo_link(visitor, deleted):
    notice = visitor.get(deleted.redirect_url).root.id("undo-delete")
    return link(notice, "Undo the delete")


def wanted(keys, deletes, **options):
    selection = KeySelection(prefix=keys.prefix, **options)
    return UndoRequest(deletes=str(deletes), selection=selection)


def test_the_undo_of_a_key_leaves_a_longer_name_deleted(keys, visitor):
    fill(keys, "db", "db1", "db2")
    keys.delete("db1")
    deleted = confirm(visitor, f"{KEYS}delete/?key={keys.prefix}db")
    keys.delete("db2")

    named, done = restore(keys, visitor, undo_link(visitor, deleted))

    assert (named, keys.values()) == (["db"], {"db": b"db"})
    assert done.explanation.startswith("Restored 1 key. 2 more keys are missing")


def test_selected_keys_have_an_undo_that_keeps_a_later_write(keys, visitor):
    fill(keys, "a", "b", "c", "d")
    stored = keys.stored()
    chosen = [f"{stored[x].mod_revision}:{keys.prefix}{x}" for x in "acd"]
    deleted = visitor.post(f"{KEYS}delete-selected/", selected=chosen, confirm="")
    keys.delete("b")
    keys.put({"d": b"newer"})

    url = undo_link(visitor, deleted)
    assert listed(keys, visitor.get(url), "changed-keys") == ["d"]
    named, done = restore(keys, visitor, url)

    assert (named, keys.values()) == (["a", "c"], {"a": b"a", "c": b"c", "d": b"newer"})
    assert "1 key exists again with another value" in done.explanation


def test_folders_that_were_deleted_in_turn_are_listed_and_chosen(keys, visitor):
    fill(keys, *(f"{folder}/{n}" for folder in "abc" for n in "12"))
    before = keys.values()
    a, b, c = (delete_folder(keys, f"{folder}/") for folder in "abc")
    url = f"{RESTORE}?what=keys&prefix={keys.prefix}"
    others = f"4 more keys are missing, from other deletes (IDs {a}, {b})."
    assert others in visitor.get(url).root.id("other-deletes").text

    named, done = restore(keys, visitor, url)
    assert (named, done.explanation) == (["c/1", "c/2"], f"Restored 2 keys. {others}")
    result = visitor.get(f"/operations/{done.id}/").root.id("undo-deletes")
    rest = visitor.get(result.one("a")["href"])
    assert listed(keys, rest) == ["a/1", "a/2", "b/1", "b/2"]

    again = visitor.get(url)
    boxes = again.root.id("deletes").all("input", type="checkbox")
    ticks = [(int(one["value"]), one.has("checked")) for one in boxes]
    assert ticks == [(c, False), (b, True), (a, False)]
    form = again.root.id("restore-past-keys")
    changed = send(visitor, url, form, way="keys", delete=[a, b])
    assert len(keys.values()) == 2, "another choice is only previewed"
    assert restore(keys, visitor, changed.redirect_url)[1].explanation == (
        "Restored 4 keys."
    )
    assert keys.values() == before
    assert "Restore the keys" not in visitor.get(url).text


def test_consecutive_deletes_of_single_keys_are_two_deletes(keys, visitor):
    fill(keys, "fired", "alice")
    keys.delete("fired", "alice")
    named, _ = restore(keys, visitor, f"{RESTORE}?what=keys&prefix={keys.prefix}")
    assert (named, keys.values()) == (["alice"], {"alice": b"alice"})


def test_a_loop_leaves_out_a_delete_from_a_page_and_can_be_listed_apart(keys, visitor):
    names = [f"n{number:02}" for number in range(12)]
    fill(keys, "fired", *names)
    confirm(visitor, f"{KEYS}delete/?key={keys.prefix}fired")
    keys.delete(*names)

    page = visitor.get(RESTORE, what="keys", prefix=keys.prefix)
    assert listed(keys, page) == names
    apart = visitor.get(RESTORE + link(page.root, "List them one by one"))
    assert listed(keys, apart) == ["n11"]


def test_an_undone_delete_with_an_ended_lease_is_not_the_last(keys):
    lease = keys.client.lease(600)
    fill(keys, "plain")
    keys.put({"leased": b""}, lease.id)
    keys.delete_all()
    lease.revoke()
    keys.finish(undo_delete(ACTOR, "prod", wanted(keys, "last")))
    assert keys.values() == {"plain": b"plain"}
    with pytest.raises(SpecError) as refused:
        undo_delete(ACTOR, "prod", wanted(keys, "last"))
    assert refused.value.code == "no_such_delete"


def test_last_never_stands_for_an_earlier_delete(keys):
    fill(keys, "fired", "config")
    keys.delete("fired")
    fired = current(keys)
    keys.delete("config")
    keys.put({"config": b"default"})
    with pytest.raises(SpecError, match=f"give its revision: {fired}"):
        undo_delete(ACTOR, "prod", wanted(keys, "last"))
    keys.finish(undo_delete(ACTOR, "prod", wanted(keys, "last", changed=True)))
    assert keys.values() == {"config": b"config"}


def test_last_does_not_bring_back_a_released_lock(keys, visitor):
    keys.put({"lock": b""}, keys.client.lease(600).id)
    keys.delete("lock")
    with pytest.raises(SpecError, match=f"released a lock.*revision: {current(keys)}"):
        undo_delete(ACTOR, "prod", wanted(keys, "last"))
    page = visitor.get(RESTORE, what="keys", prefix=keys.prefix)
    assert page.root.id("returning-keys").one("li").text.endswith("lock has a lease")


def test_last_is_the_previewed_delete_although_another_followed(keys):
    fill(keys, "mine", "theirs")
    keys.delete("mine")
    revision = preview_delete_undo(ACTOR, "prod", wanted(keys, "last")).keys.revision
    keys.delete("theirs")
    with pytest.raises(SpecError, match="newer than the preview"):
        undo_delete(ACTOR, "prod", wanted(keys, current(keys)), revision=revision)
    keys.finish(undo_delete(ACTOR, "prod", wanted(keys, "last"), revision=revision))
    assert keys.values() == {"mine": b"mine"}


def test_last_does_not_guess_that_deletes_belong_together(keys):
    names = [f"n{number:02}" for number in range(12)]
    fill(keys, *names)
    keys.delete(*names)
    last = current(keys)
    with pytest.raises(
        SpecError, match=f"{last - 11}-{last}; for only the last, {last}"
    ):
        undo_delete(ACTOR, "prod", wanted(keys, "last"))


def test_a_pause_between_deletes_through_rest_ends_a_loop(
    keys, ann, client, monkeypatch
):
    client.force_login(ann)
    fill(keys, *(f"n{number:02}" for number in range(12)))
    for name, kv in keys.stored().items():
        query = f"key={keys.prefix}{name}&mod_revision={kv.mod_revision}"
        assert client.delete(f"{API}keys/value/?{query}").status_code == 200
    for seconds, counts in ((3600, [12]), (0, [1] * 12)):
        monkeypatch.setattr(past_deletes, "MAX_PAUSE_SECONDS", seconds)
        found = deleted_keys.find_deletes(ACTOR, "prod", keys.prefix)
        assert [one.keys for one in found.deletes] == counts


def test_a_large_delete_whose_first_keys_are_back_is_not_undone(keys, monkeypatch):
    monkeypatch.setattr(past_keys, "_MIN_LISTED_PAGES", 1)
    names = [f"{number:03}" for number in range(600)]
    fill(keys, *names)
    keys.delete_all()
    fill(keys, *names[:300])
    last = deleted_keys.find_deletes(ACTOR, "prod", keys.prefix).last
    assert (last.keys, last.missing) == (600, pytest.approx(300, abs=5))


def delete_in_batches(keys):
    """Return the revisions of two batches, amid another client's changes."""
    fill(keys, "a/1", "a/2", "b/1", "early", "between", "late")
    keys.delete("early")
    first = delete_folder(keys, "a/")
    keys.delete("between")
    keys.put({"b/1": b"edited", "b/2": b"added"})
    second = delete_folder(keys, "b/")
    keys.delete("late")
    return first, second


BATCHES = {"a/1": b"a/1", "a/2": b"a/2", "b/1": b"edited", "b/2": b"added"}


@pytest.mark.parametrize("source", ["lists", "watch", "snapshot"])
def test_each_batch_returns_with_its_last_values(keys, monkeypatch, source):
    first, second = delete_in_batches(keys)
    if source == "watch":
        monkeypatch.setattr(past_values, "_MAX_LISTED_KEYS", 0)
    if source == "snapshot":
        keys.take_snapshot()
        keys.client.compact(current(keys), physical=True)
    done = keys.finish(undo_delete(ACTOR, "prod", wanted(keys, f"{first},{second}")))
    assert (done.state, keys.values()) == ("succeeded", BATCHES)


@pytest.mark.usefixtures("process_host", "short_cycles")
def test_batches_return_from_the_change_log_and_from_etcd_together(log, keys, visitor):
    with log.recording():
        log.take_base()
        first, second = delete_in_batches(keys)
        log.reach(current(keys))
    keys.client.compact(second - 1, physical=True)
    found = preview_delete_undo(ACTOR, "prod", wanted(keys, f"{first},{second}"))
    assert (found.keys.restored, [one.missing for one in found.others]) == (4, [1] * 3)

    keys.client.compact(current(keys), physical=True)
    rows = visitor.get("/clusters/prod/changes/", prefix=keys.prefix, deletes="on")
    late, b, *_ = rows.root.id("changes").all("li")
    assert f"{keys.prefix}b/2" in b.text
    restore(keys, visitor, link(b, "Undo these deletes"))
    assert keys.values() == {"b/1": b"edited", "b/2": b"added"}
    assert restore(keys, visitor, link(late, "Undo the delete"))[0] == ["late"]


@pytest.mark.usefixtures("process_host", "short_cycles")
def test_a_recorded_pause_ends_a_loop(log, keys, monkeypatch):
    names = [f"n{number:02}" for number in range(12)]
    with log.recording():
        log.take_base()
        fill(keys, "fired", *names)
        keys.delete("fired", *names)
        log.reach(current(keys))
    recorded, has_more = deleted_keys._list_recorded(keys.cluster, keys.key(""))
    object.__setattr__(recorded[-1], "at", recorded[-1].at - timedelta(seconds=8))
    monkeypatch.setattr(deleted_keys, "_list_recorded", lambda *_: (recorded, has_more))
    found = deleted_keys.find_deletes(ACTOR, "prod", keys.prefix)
    assert [one.keys for one in found.deletes] == [12, 1]


def test_a_row_of_etcds_history_names_its_keys_and_undoes_only_them(keys, visitor):
    fill(keys, "stage/name", "jobs/1", "jobs/2")
    keys.delete("stage/name")
    delete_folder(keys, "jobs/")
    rows = visitor.get("/clusters/prod/changes/").root.id("changes").all("li")
    assert f"{keys.prefix}stage/name" in rows[1].text
    restore(keys, visitor, link(rows[1], "Undo the delete"))
    assert keys.values() == {"stage/name": b"stage/name"}


def test_the_old_keys_of_a_rename_return_without_those_of_others(keys, visitor, manage):
    old = {f"old/{number:03}": b"v" for number in range(150)}
    keys.put(old | {"old/gone": b""})
    keys.delete("old/gone")
    prefix = f"{keys.prefix}old/"
    options = ImportOptions(prefix=prefix, new_prefix=f"{keys.prefix}new/", rename=True)
    subjects = ACTOR, "prod", staging.stage_copy(ACTOR, "prod", "prod", prefix), options
    revision = preview_import(*subjects).revision
    done = keys.finish(import_keys(*subjects, revision=revision))
    renamed = keys.values()

    last = deleted_keys.find_deletes(ACTOR, "prod", prefix).last
    assert (last.id, last.keys) == (str(done.id), 150)
    page = visitor.get(link(visitor.get(f"/operations/{done.id}/").root, "Restore…"))
    assert listed(keys, page) == list(old)
    assert f"key restore prod --undo-delete {done.id}" in done.advice
    assert manage("restore_keys", "prod", "--undo-delete", str(done.id)).code == 0
    finish_last(keys)
    assert keys.values() == renamed | old


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_a_compacted_delete_is_not_offered(keys, visitor, manage, has_snapshot):
    keys.take_snapshot()  # without the key
    fill(keys, "a")
    if has_snapshot:
        keys.take_snapshot()
    keys.put({"a": b"edited"})
    before = current(keys)
    deleted = confirm(visitor, f"{KEYS}delete/?key={keys.prefix}a")
    url = undo_link(visitor, deleted)
    form = visitor.get(url).root.id("restore-past-keys")
    compact(keys)

    assert "Undo the delete" not in visitor.get(deleted.redirect_url).text
    moment = f"{RESTORE}?what=keys&prefix={keys.prefix}a&revision={before}"
    sent = send(visitor, url, form, way="keys")
    for page in (visitor.get(url), visitor.get(moment), sent):
        assert "These keys cannot be restored" in page.text
        assert "Restore the keys" not in page.text
        assert ("Compare that snapshot" in page.text) == has_snapshot
    refused = manage(
        "restore_keys", "prod", f"--key={keys.prefix}a", "--at-revision", str(before)
    )
    assert (refused.code, "These keys cannot be restored" in refused.err) == (2, True)
    assert not Operation.objects.filter(kind="restore_keys").exists()


def test_rest_tells_how_to_undo_a_delete_and_lists_the_others(
    keys, admin_client, manage
):
    fill(keys, "db", "db2", "x y")

    def delete(name):
        revision = keys.stored()[name].mod_revision
        query = {"key": keys.prefix + name, "mod_revision": revision}
        return admin_client.delete(f"{API}keys/value/", query_params=query).json()

    first, second, third = map(delete, ("db", "db2", "x y"))
    url, body = first["undo"]["url"], first["undo"]["body"]
    found = admin_client.get(f"{API}keys/deletes/", {"prefix": keys.prefix}).json()
    assert [(x["id"], x["is_timed"], x["missing"]) for x in found["results"]] == [
        (str(one["revision"]), True, 1) for one in (third, second, first)
    ]
    dry = admin_client.post(f"{url}?dry_run=true", body, "application/json").json()
    assert [one["key"] for one in dry["keys"]] == [f"{keys.prefix}db"]
    assert [one["first_keys"] for one in dry["others"]] == [[f"{keys.prefix}db2"]]
    assert admin_client.post(url, body, "application/json").status_code == 202
    finish_last(keys)
    assert list(keys.values()) == ["db"]

    arguments = shlex.split(third["undo"]["command"])[3:]
    assert "Keys to restore: 1" in manage("restore_keys", *arguments, "--dry-run").out
    assert manage("restore_keys", *arguments).code == 0
    finish_last(keys)
    assert list(keys.values()) == ["db", "x y"]

    for bad in ("", "x", "1", "9-3", "0" * 36, str(current(keys)), str(2**62)):
        refused = admin_client.post(url, {"deletes": bad}, "application/json")
        assert refused.status_code in {400, 409}, bad


def test_a_prefix_that_is_being_written_is_deleted_once_accepted(
    keys, visitor, admin_client
):
    fill(keys, "a")
    url = f"{KEYS}delete-prefix/?prefix={keys.prefix}"
    form = visitor.get(url).root.one("main").one("form")
    fill(keys, "b")
    refused = send(visitor, url, form)
    assert f"such as {keys.prefix}b." in refused.text
    fill(keys, "c")
    form = refused.root.one("main").one("form")
    accept = form.one("input", name="accept")["value"]
    deleted = send(visitor, url, form, accept=accept)
    assert keys.values() == {}
    assert restore(keys, visitor, undo_link(visitor, deleted))[0] == ["a", "b", "c"]

    query = {"prefix": keys.prefix, "count": 3, "revision": current(keys)}
    keys.delete("a")
    refused = admin_client.delete(f"{API}keys/", query_params=query).json()
    assert (refused["code"], refused["key"]) == ("prefix_changed", f"{keys.prefix}a")
    query["accept"] = "prefix_changed"
    assert admin_client.delete(f"{API}keys/", query_params=query).json()["count"] == 2


def test_a_preview_counts_the_keys_beyond_its_limit(keys, visitor):
    keys.put({f"{number:04}": b"" for number in range(1300)})
    keys.delete_all()
    url = f"{RESTORE}?what=keys&prefix={keys.prefix}"
    assert "Not listed: 1,100" in visitor.get(url).root.id("returning-keys").text
    named, _ = restore(keys, visitor, url)
    assert (len(named), len(keys.values())) == (200, 1300)


@pytest.mark.usefixtures("process_host")
@pytest.mark.parametrize("way", ["undo", "moment"])
def test_a_leased_target_is_left_alone_until_accepted_and_keeps_its_lease(
    keys, visitor, admin_client, manage, way
):
    fill(keys, "lock", "plain")
    before, lease = current(keys), keys.client.lease(600)
    keys.delete_all()
    keys.put({"lock": b"held"}, lease.id)
    query, flag, route, body = {
        "undo": (
            "delete",
            "--undo-delete",
            "keys/undo-delete/",
            {"deletes": f"{before + 1}"},
        ),
        "moment": ("revision", "--at-revision", "restore/", {"revision": before}),
    }[way]
    (number,) = body.values()

    body |= {"prefix": keys.prefix, "changed": True}
    dry = admin_client.post(
        f"{API}{route}?dry_run=true", body, "application/json"
    ).json()
    assert dry.get("compared", dry)["left_alone"] == 1
    assert "leased_targets" in [one["code"] for one in dry["warnings"]]
    arguments = "prod", f"--prefix={keys.prefix}", f"{flag}={number}", "--changed"
    shown = manage("restore_keys", *arguments, "--dry-run")
    assert "changed, has a lease" in shown.out
    assert "leased_targets" in shown.out + shown.err

    url = f"{RESTORE}?what=keys&prefix={keys.prefix}&{query}={number}"
    page = visitor.get(url)
    assert "has a lease" in page.root.id("changed-keys").text
    assert page.root.one("input", value="leased_targets")
    assert restore(keys, visitor, url, changed="on")[1].error_code == "keys_skipped"
    assert keys.values() == {"lock": b"held", "plain": b"plain"}

    assert manage("restore_keys", *arguments, "--accept=leased_targets").code == 0
    assert finish_last(keys).state == "succeeded"
    assert keys.values() == {"lock": b"lock", "plain": b"plain"}
    lease.revoke()
    assert keys.values() == {"plain": b"plain"}
