"""Rehearsals and cut-overs from a real etcd to members on a process host."""

import itertools
import re
import shutil
import signal
import socket
import threading
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from datetime import timedelta

import pytest
import requests
from django.db.models import F

from clusters import actions
from clusters.actions.migration.requests import (
    end_migration,
    migrate_cluster,
    rehearse_migration,
)
from clusters.core.auth.restore import RESTART_PASSWORD_CLIENTS
from clusters.core.errors import BackendError, PanelError
from clusters.core.etcd.default_options import COMPACTION
from clusters.core.migration.results import Proof
from clusters.core.text import quote
from clusters.engine import wiring
from clusters.engine.health import full_check
from clusters.engine.steps import migration_source, migration_target, rehearsal
from clusters.etcd.compat import etcdrpc, grpc, open_client
from clusters.etcd.request_limits import probe_request_limits
from clusters.models import (
    AuditEntry,
    Cluster,
    Observation,
    Operation,
    PortLease,
    Snapshot,
    SnapshotSchedule,
)
from clusters.queries.backups.dry_runs import in_place_preview
from clusters.queries.backups.undo import undo_problems
from clusters.queries.migration.summary import summarize_migration
from clusters.queries.operations.progress import operation_progress, operation_row
from clusters.queries.texts import translate_stored
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.external.rows import store_external
from tests.engine.migration import cut_overs
from tests.promises.old_release import check_out
from tests.support.ports import free_ports
from tests.up.panels import until

pytestmark = pytest.mark.real

process_host, move = backups.process_host, cut_overs.move
DONE = ("succeeded", "")


def refusal(call, *arguments, **keywords):
    with pytest.raises(PanelError) as refused:
        call(*arguments, **keywords)
    return refused.value.code


@contextmanager
def repeating(call):
    """Make a call again and again, as a client that retries does."""
    is_over = threading.Event()

    def repeat():
        while not is_over.wait(0.02):
            with suppress(grpc.RpcError):
                call()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def put(client, key, lease=0):
    request = etcdrpc.PutRequest(key=key, value=b"1", lease=lease)
    client.kvstub.Put(request, timeout=5)


def grant(client, ttl):
    return client.leasestub.LeaseGrant(etcdrpc.LeaseGrantRequest(TTL=ttl)).ID


def prepare_release(commit, folder):
    """Check out a release, and remove the facts about hosts that it refuses."""
    check_out(commit, folder, without=("docs",))  # its tests have the settings
    for seen in Observation.objects.filter(facts__has_key="loopback_id"):
        for name in ("loopback_id", "in_panel_container", "published"):
            seen.facts.pop(name, None)
        seen.save(update_fields=["facts"])
    return folder


def disconnect_source(move):
    """No worker answers the last read of the source, which needs acceptance."""
    accept = ["late_writes_uncopied"]
    operation = actions.delete_cluster(ACTOR, "old", confirm="old", accept=accept)
    assert move.run(operation) == DONE


def test_a_cut_over_waits_for_the_writers_proves_its_copy_and_runs_once(move):
    move.start_source()
    put(move.client, b"/leader", lease := grant(move.client, 600))
    move.etcd.etcdctl("role", "add", "reader")
    move.etcd.etcdctl("role", "grant-permission", "reader", "read", "/app/", "--prefix")
    move.etcd.etcdctl("user", "add", "app:secret")
    move.etcd.etcdctl("user", "grant-role", "app", "reader")
    move.connect()
    before, numbers = move.target_state(), itertools.count()

    with repeating(lambda: put(move.client, b"/jobs/%d" % next(numbers))):
        assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE
        assert move.view.rehearsal.pause_seconds > 0
        assert move.cut_over() == ("rejected", "source_changing")
    assert "/jobs/" in move.explanation
    assert "/jobs/" not in str(operation_progress(Operation.objects.first().pk))
    assert (move.target_state(), move.view.stage) == (before, "rehearsed")

    keys, actor = move.keys("old"), replace(ACTOR, key="once")
    operation = migrate_cluster(actor, "old", "shop", confirm="shop")
    assert refusal(end_migration, ACTOR, "old") == "operation_running"
    assert refusal(actions.delete_cluster, ACTOR, "old", confirm="old") == (
        "operation_running"
    )
    assert move.run(operation) == DONE
    row = operation_row(operation)
    assert (row.title, row.kind_label) == ("Cut over to shop", "cut-over")
    view = move.view
    assert view.proof == Proof(keys=len(keys), leases=1, users=1, roles=1)
    assert (view.stage, view.target_writes) == ("finished", 0)
    assert move.keys() == move.keys("old") == keys
    with move.session() as target, move.session("old") as source:
        assert target.lease(lease).grantedTTL == 600
        assert (source.revision, source.lease_ids()) == (view.revision, [lease])
    copies = Snapshot.objects.filter(manifest__operation__endswith="/copy_source")
    assert {row.cluster_name for row in copies} == {"old"}

    assert migrate_cluster(actor, "old", "shop", confirm="shop") == operation
    assert refusal(move.request, accept=["target_has_keys"]) == "migration_finished"
    end_migration(ACTOR, "old", accept=["late_writes_uncopied"])  # no worker reads it
    assert {"migration.rehearse", "migration.cut_over", "migration.end"} <= set(
        AuditEntry.objects.values_list("action", flat=True)
    )


@pytest.mark.parametrize("change", ["put", "compacted_delete", "password", "lease"])
def test_a_client_that_returns_during_the_copy_fails_the_cut_over(move, change):
    move.start_source()
    move.etcd.etcdctl("user", "add", "app:secret")
    lease = grant(move.client, 600)
    move.connect()
    before = move.target_state()

    def delete_and_compact():
        move.client.delete("/app/config")
        move.client.put("/last", "1")
        move.client.delete("/last")
        with move.session("old") as source:
            move.client.compact(source.revision, physical=True)

    request = etcdrpc.AuthUserChangePasswordRequest(name="app", password="other")
    changes = {
        "put": lambda: put(move.client, b"/late"),
        "compacted_delete": delete_and_compact,
        "password": lambda: etcdrpc.AuthStub(move.client.channel).UserChangePassword(
            request
        ),
        "lease": lambda: list(move.client.refresh_lease(lease)),
    }
    move.at("recheck_source.before_intent", changes[change])
    code = "leases_renewed" if change == "lease" else "source_changing"
    assert move.cut_over() == ("failed", code)
    assert "The target is unchanged." in move.explanation
    assert (move.target_state(), move.view.stage) == (before, "prepared")
    assert move.retry() == DONE
    assert move.keys() == move.keys("old")


@pytest.mark.parametrize(
    ("event", "result", "keys"),
    [
        ("nothing", r"has the source's data\. Clients can use it now\.$", []),
        ("put", "revision 2.* Warning: .*: 1.* copy-late-writes shop", ["/late"]),
        ("compaction", "revision 2.* Warning: .* migration show shop", ["/late"]),
        ("stop", "revision 2.* not checked for later writes", []),
        ("hang", "revision 2.* not checked for later writes", []),
    ],
)
def test_the_result_tells_what_the_source_did_after_its_recheck(
    move, monkeypatch, event, result, keys
):
    move.start_source()
    move.connect()
    (member,) = move.etcd.members

    def put_and_compact():
        for _ in range(3):
            put(move.client, b"/late")
        move.client.compact(5, physical=True)

    events = {
        "nothing": lambda: None,
        "put": lambda: put(move.client, b"/late"),
        "compaction": put_and_compact,
        "stop": member.kill,
        "hang": lambda: member.process.send_signal(signal.SIGSTOP),
    }
    if event != "hang":
        monkeypatch.setattr(migration_target, "LAST_READ_SECONDS", 60)
    move.at("remove_member.before_intent", events[event])
    operation = move.request()
    try:
        code = "late_writes_uncopied" if keys else ""
        assert move.run(operation) == ("succeeded", code)
    finally:
        member.kill()
    progress = operation_progress(operation.pk)
    assert re.search(result, progress.explanation)
    assert progress.condition == ("incomplete" if keys else "succeeded")
    view = move.view
    assert [write.key for write in view.late_writes] == keys
    assert (view.stage, view.replaced_cluster) == ("finished", "")


@pytest.mark.parametrize(
    ("event", "size", "takes_ports", "ending"),
    [
        ("put", 3, False, ("rejected", "source_changing")),
        ("put", 1, True, ("rejected", "source_changing")),
        ("lease", 1, False, ("rejected", "leases_renewed")),
        ("cancel", 1, False, ("cancelled", "cancelled")),
    ],
)
def test_a_watch_that_fails_after_the_restore_leaves_the_target_running(
    move, monkeypatch, event, size, takes_ports, ending
):
    move.start_source()
    move.connect(size=size)
    with move.session() as target:
        target.txn(etcdrpc.TxnRequest(success=[{"request_put": {"key": b"/own"}}]))
    before, (processes, volumes) = move.target_state(), move.target_resources()
    how = {"client_ports": free_ports(size)} if takes_ports else {}
    operation = move.request(accept=["target_has_keys"], **how)
    events = {
        "put": lambda: put(move.client, b"/late"),
        "lease": lambda: grant(move.client, 600),
        "cancel": lambda: actions.cancel_operation(ACTOR, operation.pk),
    }

    def during_the_watch(_source):
        restores = operation.steps.filter(kind__in=["restore_data", "prove_snapshot"])
        until(lambda: not restores.exclude(state="succeeded").exists())
        assert len(move.target_resources()[1] - volumes) == size
        events[event]()

    with monkeypatch.context() as patch:
        patch.setattr(migration_source, "_check_applications", during_the_watch)
        assert move.run(operation) == ending
    assert (move.target_state(), move.view.stage) == (before, "prepared")
    assert move.target_resources() == (processes, volumes)
    log = [translate_stored(one.text) for one in operation.events.all()]
    discarded = [line for line in log if "the restored copy is discarded" in line]
    assert [line[:22] for line in discarded] == ["Remove the volume shop"] * size
    assert not re.search("old data|data is gone", str(log))
    for text in (log[-1], operation_progress(operation.pk).explanation):
        assert text.endswith("The target is unchanged.") == (event != "cancel")
    assert move.retry() == DONE
    assert move.keys() == move.keys("old")


@pytest.mark.parametrize(("copy", "pause"), [(1, 3 + 2.5 + 1), (4, 5 + 2.5 + 1)])
def test_the_predicted_pause_overlaps_the_watch_with_the_copy_and_the_restore(
    move, monkeypatch, copy, pause
):
    move.start_source()
    move.connect()
    monkeypatch.setattr(rehearsal, "find_start_seconds", lambda _: 0)
    operation = rehearse_migration(ACTOR, "old", "shop")

    def set_durations():
        durations = {"copy_source": copy, "prove_snapshot": 1, "hash_source": 1}
        for kind, seconds in durations.items():
            end = F("started_at") + timedelta(seconds=seconds)
            operation.steps.filter(kind=kind).update(finished_at=end)

    move.at("estimate_pause.before_intent", set_durations)
    assert move.run(operation) == DONE
    assert move.view.rehearsal.pause_seconds == pause


def test_expiring_leases_are_no_writers_and_renewed_ones_need_acceptance(move):
    move.start_source(line="3.4")
    renewed, ending = grant(move.client, 60), grant(move.client, 600)
    put(move.client, b"/lock", ending)
    move.connect()
    with repeating(lambda: list(move.client.refresh_lease(renewed))):
        assert move.cut_over() == ("rejected", "leases_renewed")
        # etcd revokes an expired lease in the same way.
        move.at("restore_data.after_call", lambda: move.client.revoke_lease(ending))
        assert move.cut_over(accept=["leases_renewed"]) == DONE
    assert move.view.proof == Proof(keys=2, leases=2, users=0, roles=0)


def test_a_retrying_writer_loses_nothing_when_the_target_takes_its_port(move):
    move.start_source()
    member, acknowledged, numbers = move.etcd.members[0], [], itertools.count()
    port, (private, *others) = int(member.url.rpartition(":")[2]), free_ports(3)

    def write():
        with closing(open_client("127.0.0.1", port, 5)) as client:
            put(client, key := b"/jobs/%d" % next(numbers))
        acknowledged.append(key)

    with repeating(write):
        until(lambda: acknowledged)
        member.kill()
        url = f"http://127.0.0.1:{private}"
        member.flags = [flag.replace(member.url, url) for flag in member.flags]
        member.url = url
        member.start()
        move.etcd.wait_healthy()
        with closing(open_client("127.0.0.1", private, 5)) as client:
            client.compact(client.get_response("/app/config").header.revision)
        move.connect(size=3)
        ports, earlier = [port, *others], len(acknowledged)
        assert refusal(move.request, client_ports=[port]) == "ports_count"
        assert refusal(move.request, client_ports=[port] * 3) == "port_twice"
        before = move.target_state()
        with socket.create_server(("127.0.0.1", others[0])):
            assert move.cut_over(client_ports=ports) == ("rejected", "port_in_use")
        assert move.target_state() == before
        move.at(
            "prove_copy.before_intent", lambda: until(lambda: acknowledged[earlier:])
        )
        assert move.cut_over(client_ports=ports) == DONE
    assert set(acknowledged) <= move.keys().keys()
    members = Cluster.objects.get(name="shop").to_spec().members
    assert [one.client_port for one in members] == ports
    leased = set(PortLease.objects.values_list("port", flat=True))
    assert leased == {*ports, *(one.peer_port for one in members)}
    assert [problem.code for problem in undo_problems("shop")] == ["undo_of_migration"]
    target = Cluster.objects.get(name="shop")
    before = Snapshot.objects.get(key=target.earlier["snapshot"])
    found = {one.code for one in in_place_preview(target, before, 1).problems}
    assert {"undo_of_migration", "empties_cluster"} <= found


@pytest.mark.parametrize("tls", [False, True])
def test_a_source_with_users_and_another_ca_leaves_the_target_usable(move, tls):
    move.start_source(tls=True)
    move.etcd.etcdctl("role", "add", "root")
    move.etcd.enable_auth()
    move.connect(tls=tls)
    assert move.cut_over() == DONE
    assert move.view.proof == Proof(keys=1, leases=0, users=1, roles=1)
    assert Operation.objects.first().advice == RESTART_PASSWORD_CLIENTS.as_json()
    assert bool(Cluster.objects.get(name="shop").login) != tls
    disconnect_source(move)
    assert move.run(actions.take_snapshot(ACTOR, "shop")) == DONE
    assert list(move.keys()) == [b"/app/config"]


def test_a_target_that_would_lock_the_panel_out_is_refused(move):
    move.start_source(tls=True)
    move.etcd.etcdctl("user", "add", "client", "--no-password")
    move.etcd.etcdctl("user", "grant-role", "client", "root")
    move.etcd.enable_auth()
    move.etcd.login = {}
    move.connect()
    before = move.target_state()
    assert move.cut_over() == ("rejected", "target_locked_out")
    assert move.target_state() == before
    assert move.run(actions.take_snapshot(ACTOR, "old")) == DONE
    assert Snapshot.taken.filter(cluster_name="old").first().manifest["authentication"]


def test_a_source_that_loses_its_quorum_leaves_the_target_as_it_was(move, monkeypatch):
    monkeypatch.setattr(migration_source, "PATIENCE_SECONDS", 3)
    move.start_source(size=3)
    move.connect()
    before = move.target_state()
    move.at(
        "recheck_source.before_intent",
        lambda: [m.kill() for m in move.etcd.members[1:]],
    )
    assert move.cut_over() == ("failed", "source_unavailable")
    assert move.retry() == ("rejected", "source_unavailable")
    assert (move.target_state(), move.view.stage) == (before, "prepared")


def test_a_source_whose_members_differ_leaves_the_target_as_it_was(move):
    move.start_source(size=3)
    move.connect()
    before, member = move.target_state(), move.etcd.members[0]
    move.client.put("/app/planted", "planted-one")
    move.etcd.wait_healthy()
    member.process.terminate()  # so that it commits, and replays nothing from its WAL
    member.process.wait()
    database = member.folder / "data/member/snap/db"
    database.write_bytes(database.read_bytes().replace(b"planted-one", b"planted-two"))
    member.start()
    move.etcd.wait_healthy()
    assert move.cut_over() == ("rejected", "source_diverged")
    assert (move.target_state(), move.view.stage) == (before, "prepared")


def test_a_source_that_is_disconnected_as_the_cut_over_begins_is_named(move):
    move.start_source()
    move.connect()
    before, operation = move.target_state(), move.request()
    Cluster.objects.get(name="old").delete()
    assert move.run(operation) == ("rejected", "source_disconnected")
    assert move.target_state() == before


def test_a_source_that_restarted_empty_is_refused_until_that_is_accepted(move):
    move.start_source()
    move.connect()
    source, (member,) = Cluster.objects.get(name="old"), move.etcd.members
    full_check.observe_cluster(source)
    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE
    before, good = move.target_state(), Snapshot.objects.get()
    member.kill()
    shutil.rmtree(member.folder / "data")
    member.start()
    move.etcd.wait_healthy()

    assert move.cut_over() == ("rejected", "source_reset")  # before a health check
    assert str(good.pk)[:8] in move.explanation
    full_check.observe_cluster(source)
    assert refusal(move.request) == "source_reset"
    assert refusal(rehearse_migration, ACTOR, "old", "shop") == "source_reset"
    actions.accept_cluster_id(ACTOR, "old")
    full_check.observe_cluster(source)
    assert move.cut_over() == ("rejected", "source_reset")  # behind its rehearsal
    assert move.target_state() == before
    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE
    assert move.cut_over() == DONE


def test_a_target_that_is_lost_at_once_is_recovered_without_its_source(move):
    move.start_source()
    move.connect()
    assert move.run(actions.take_snapshot(ACTOR, "shop")) == DONE
    actions.change_schedule(ACTOR, "old", {"hours": 3})
    assert move.cut_over() == DONE
    assert SnapshotSchedule.objects.get(cluster__name="shop").hours == 3
    keys, target = move.keys(), Cluster.objects.get(name="shop")
    disconnect_source(move)
    own = Snapshot.objects.filter(cluster_name="shop")
    assert not own.filter(manifest__cluster_id=target.etcd_id).exists()
    driver, spec = (
        wiring.build_backends(target.to_spec()).drivers["local"],
        target.to_spec(),
    )
    driver.remove_instance(driver.find_instance(spec.instance(spec.members[0])).id)
    driver.remove_volume(spec.volume(spec.members[0]))
    full_check.observe_cluster(target)

    accept = ["from_snapshot"]
    recovery = actions.recover_cluster(ACTOR, "shop", confirm="shop", accept=accept)

    assert move.run(recovery) == DONE
    assert move.keys() == keys != {}


def test_unsuitable_sources_and_targets_are_refused(move):
    move.start_source(flags=["--enable-v2"])
    move.connect(options={"quota_backend_bytes": 16 << 20})
    assert refusal(migrate_cluster, ACTOR, "old", "shop", confirm="") == "not_confirmed"
    assert refusal(rehearse_migration, ACTOR, "shop", "shop") == "already_managed"
    assert refusal(rehearse_migration, ACTOR, "old", "old") == "cluster_not_managed"

    with move.session() as target:
        request = {"request_put": {"key": b"/own"}}
        target.txn(etcdrpc.TxnRequest(success=[request]))
    assert move.cut_over() == ("rejected", "target_has_keys")
    full_check.observe_cluster(Cluster.objects.get(name="shop"))
    assert refusal(move.request) == "target_has_keys"
    store_external("twin", move.etcd.settings)
    assert refusal(rehearse_migration, ACTOR, "twin", "shop") == "target_taken"
    move.connect(name="other")
    assert refusal(rehearse_migration, ACTOR, "old", "other") == "source_taken"

    def rehearse():
        return move.run(rehearse_migration(ACTOR, "old", "shop"))

    put(move.client, b"/registry/namespaces/kube-system")
    assert rehearse() == ("rejected", "kubernetes_cluster")
    move.client.delete("/registry/namespaces/kube-system")
    v2_key = f"{move.etcd.urls[0]}/v2/keys/service"
    requests.put(v2_key, {"value": "1"}, timeout=5).raise_for_status()
    assert rehearse() == ("rejected", "v2_clients")
    requests.delete(v2_key, timeout=5).raise_for_status()
    for number in range(17):
        move.client.put(f"/large/{number}", b"x" * (1 << 20))
    assert rehearse() == ("rejected", "quota_below_data")
    full_check.observe_cluster(Cluster.objects.get(name="old"))
    assert refusal(rehearse) == "quota_below_data"
    Cluster.objects.filter(name="old").update(version="3.7.0")
    assert refusal(rehearse) == "snapshot_newer"


def test_a_failed_proof_is_retried_alone_and_an_undo_reopens_the_migration(
    move, monkeypatch
):
    move.start_source()
    move.connect()

    def refuse(*_):
        raise BackendError(quote("a test"), code="planted")

    with monkeypatch.context() as patch:
        patch.setattr("clusters.engine.steps.migration_target.read_pages", refuse)
        assert move.cut_over() == ("failed", "planted")
    assert move.view.stage == "switched"
    assert "unchanged" not in move.explanation
    assert refusal(move.request) == "migration_finished"
    with move.session() as target:
        request = {"request_put": {"key": b"/app/config", "value": b"2"}}
        target.txn(etcdrpc.TxnRequest(success=[request]))
        target.call("Auth", "RoleAdd", etcdrpc.AuthRoleAddRequest(name="new"), 5)
        assert move.retry() == ("failed", "users_changed")
        target.call("Auth", "RoleDelete", etcdrpc.AuthRoleDeleteRequest(role="new"), 5)
    move.etcd.members[0].kill()
    assert move.retry() == DONE
    assert (move.view.stage, move.view.target_writes) == ("finished", 1)
    assert move.keys()[b"/app/config"].value == b"2"

    def undo(*accept):
        return move.run(
            actions.undo_restore(ACTOR, "shop", confirm="shop", accept=accept)
        )

    proof = move.view.proof
    assert [problem.code for problem in undo_problems("shop")] == ["undoes_cut_over"]
    assert refusal(undo) == "undoes_cut_over"
    assert undo("undoes_cut_over", "empties_cluster") == DONE
    assert (move.view.stage, move.view.proof, move.keys()) == ("prepared", None, {})
    assert refusal(undo) == "redoes_cut_over"
    assert undo("redoes_cut_over") == DONE
    assert (move.view.stage, move.view.proof) == ("finished", proof)
    assert move.keys()[b"/app/config"].value == b"2"
    assert refusal(move.request, accept=["target_has_keys"]) == "migration_finished"


@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
@pytest.mark.parametrize("limits", [(1536 << 10, 128), (4096, 3), (64 << 20, 200_000)])
def test_a_member_s_request_limits_are_found_without_a_write(move, line, limits):
    size, count = limits
    flags = [f"--max-request-bytes={size}", f"--max-txn-ops={count}"]
    move.start_source(line=line, flags=flags)
    store_external("old", move.etcd.settings)
    with move.session("old") as source:
        assert probe_request_limits(source) == {
            "max_request_bytes": min(size, (32 << 20) + 1),
            "max_txn_ops": min(count, 100_001),
        }
        assert source.range(b"a").header.revision == source.revision


@pytest.mark.parametrize("is_flag", [True, False])
def test_a_source_with_jwt_learns_of_simple_tokens(move, tmp_path, is_flag):
    (key := tmp_path / "jwt.key").write_text("k" * 32)
    setting = f"jwt,priv-key={key},sign-method=HS256,ttl=8h"
    if is_flag:
        move.start_source(flags=[f"--auth-token={setting}"])
    else:
        move.start_source(variables={"ETCD_AUTH_TOKEN": setting})
    move.etcd.enable_auth()
    move.connect()

    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE

    lifetime = "8 hours" if is_flag else "5 minutes"
    differences = str(summarize_migration(move.view)["differences"])
    assert f"end after {lifetime} without use" in differences
    assert move.cut_over() == DONE
    options = Cluster.objects.get(name="shop").options
    assert options.get("auth_token_ttl") == (28_800 if is_flag else None)


def test_the_target_gets_limits_that_only_the_source_s_variables_set(move):
    move.start_source(
        flags=["--snapshot-count=50000", "--max-wals=500"],
        variables={"ETCD_MAX_REQUEST_BYTES": "10485760", "ETCD_MAX_TXN_OPS": "4096"},
    )
    move.client.put("/large", b"x" * 2_500_000)
    move.connect(options={"election_timeout": 5000})
    with move.session("old") as source:
        revision = source.revision

    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE

    found = summarize_migration(move.view)
    carried = ["max_request_bytes=10485760", "max_txn_ops=4096", "snapshot_count=50000"]
    assert found["carried"][:3] == carried
    assert "max_wals=500" in str(found["differences"])
    assert found["rehearsal"]["largest_value"] == 2_500_006
    lease = grant(move.client, 5)
    with repeating(lambda: list(move.client.refresh_lease(lease))):
        assert move.cut_over(accept=["leases_renewed"]) == DONE
    assert move.view.revision == revision
    puts = [{"request_put": {"key": b"/%d" % n}} for n in range(300)]
    puts.append({"request_put": {"key": b"/large", "value": b"y" * 2_500_000}})
    with move.session() as target:
        assert target.txn(etcdrpc.TxnRequest(success=puts)).succeeded
    assert Cluster.objects.get(name="shop").options["max_txn_ops"] == 4096
    assert summarize_migration(move.view)["carried"] == []


def test_the_source_s_auto_compaction_replaces_the_default_one(move):
    move.start_source(flags=["--auto-compaction-retention=7h"])
    move.connect(options=COMPACTION)
    assert move.run(rehearse_migration(ACTOR, "old", "shop")) == DONE
    assert move.cut_over() == DONE
    assert Cluster.objects.get(name="shop").options["auto_compaction_retention"] == "7h"


def test_a_copy_that_differs_is_not_proven(move):
    move.start_source()
    move.connect()

    def plant():
        steps = Operation.objects.first().steps
        steps.filter(kind="hash_source").update(result={"sha256": "other"})

    move.at("keep_data.after_record", plant)
    assert move.cut_over() == ("failed", "copy_differs")
    assert (move.view.stage, move.view.proof) == ("switched", None)


def test_a_worker_can_be_killed_at_each_step(move):
    move.start_source()
    move.connect()
    operation = rehearse_migration(ACTOR, "old", "shop")
    for failpoint in ("check_source.after_intent", "estimate_pause.after_intent"):
        move.kill_worker(operation, failpoint)
    assert move.run(operation) == DONE
    operation = move.request()
    for failpoint in (
        *("copy_source.after_call", "hash_source.after_intent"),
        *("recheck_source.after_intent", "recheck_source.after_record"),
        *("start_member.after_call", "prove_copy.after_intent"),
    ):
        move.kill_worker(operation, failpoint)
    assert move.run(operation) == DONE
    assert (move.view.stage, move.keys()) == ("finished", move.keys("old"))


@pytest.mark.parametrize("step", ["copy_source", "remove_member", "keep_data"])
def test_a_cut_over_that_release_0_5_began_is_finished(move, tmp_path, step):
    move.start_source()
    move.connect()
    operation = move.request(client_ports=free_ports(1))
    old = prepare_release("f4805ff6", tmp_path / "old")
    del operation.request["options"]
    operation.save(update_fields=["request"])
    for seen in Observation.objects.filter(facts__has_key="reached"):
        reached = seen.facts["reached"]  # that release refuses the later fields
        seen.facts["reached"] = {
            name: reached[name] for name in ("revision", "seen_at")
        }
        seen.save(update_fields=["facts"])

    move.kill_worker(operation, f"{step}.after_record", old)

    assert move.run(operation) == DONE
    assert (move.view.stage, move.keys()) == ("finished", move.keys("old"))


def test_a_cut_over_that_release_0_7_began_keeps_its_order(move, tmp_path):
    move.start_source()
    move.connect()
    operation = move.request()
    old = prepare_release("6f21f29d", tmp_path / "old")

    move.kill_worker(operation, "copy_source.after_record", old)

    assert move.run(operation) == DONE
    assert "check_source shop" in operation.steps.get(kind="restore_data").needs
    assert (move.view.stage, move.keys()) == ("finished", move.keys("old"))


@pytest.mark.parametrize("step", ["restore_data", "recheck_source", "create_member"])
def test_a_restarted_worker_checks_the_source_again(move, step):
    move.start_source()
    move.connect()
    before, (_, volumes) = move.target_state(), move.target_resources()
    operation = move.request(client_ports=free_ports(1))
    move.kill_worker(operation, f"{step}.after_record")
    put(move.client, b"/late")
    assert move.run(operation) == ("failed", "source_changing")
    assert (move.target_state(), move.target_resources()[1]) == (before, volumes)
