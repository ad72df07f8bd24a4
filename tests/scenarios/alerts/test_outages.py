"""Outages and operations that need a response: each alert fires, repeats, resolves."""

import socket

from tests.faults.outside.helpers import etcdctl
from tests.scenarios.alerts.clusters import (
    MIB,
    create,
    external,
    free_space,
    frozen,
    grow,
    start,
)
from tests.scenarios.alerts.on_call import change_rule
from tests.scenarios.panels import ports
from tests.support import dependencies
from tests.up.panels import until


def test_a_lost_quorum_is_one_alert(panel, on_call, name):
    create(panel, name, size=3)
    with frozen(panel, name, "etcd2", "etcd3"):
        alert = on_call.await_firing("no_quorum", name, f"/clusters/{name}/")
        on_call.await_repeat(alert)
    on_call.await_resolved(alert)
    assert (alert["severity"], alert["clusters"]) == ("critical", [name])
    assert "quorum" in alert["cause"]


def test_a_member_of_a_tls_cluster_is_down(panel, on_call, name):
    members = create(panel, name, size=3, tls=True)
    follower = next(row["name"] for row in members if not row["is_leader"])
    with frozen(panel, name, follower):
        link = f"/clusters/{name}/members/"
        cause = f"{follower} is not serving. 2 of 3 members still serve"
        alert = on_call.await_firing("member_down", name, link, cause)
        on_call.await_repeat(alert)
    on_call.await_resolved(alert)


def test_an_external_cluster_is_unreachable(panel, on_call, name, tmp_path):
    with external(panel, name, tmp_path, tls=True) as etcd:
        etcd.members[0].kill()
        alert = on_call.await_firing("cluster_unreachable", name, f"/clusters/{name}/")
        on_call.await_repeat(alert)
        etcd.members[0].start()
        on_call.await_resolved(alert)
    assert alert["severity"] == "critical"


def test_a_removed_voter_alerts_until_the_size_is_accepted(
    panel, on_call, name, tmp_path
):
    with external(panel, name, tmp_path, size=3) as etcd:
        rows = [row.split(", ") for row in etcd.etcdctl("member", "list").splitlines()]
        (key,) = (row[0] for row in rows if row[2] == etcd.members[2].name)
        etcd.members[2].kill()
        until(lambda: etcd.succeeds("member", "remove", key))
        alert = on_call.await_firing("fewer_voters", name, f"/clusters/{name}/")
        status, answer = panel.ask("POST", f"/clusters/{name}/accept-size/", {})
        assert (status, answer["verdict"]["state"]) == (200, "healthy")
        on_call.await_resolved(alert)
    assert alert["cause"] == "The cluster has only 2 of its 3 voters."


def test_a_full_database_refuses_writes(panel, on_call, name):
    (member,) = create(panel, name, options={"quota_backend_bytes": 16 * MIB})
    # Otherwise this rule fires on the way, which is right.
    change_rule(panel, "quota_nearly_full", enabled=False)
    try:
        grow(member["endpoint"], 32 * MIB)
        alert = on_call.await_firing("writes_refused", name, f"/clusters/{name}/")
    finally:
        change_rule(panel, "quota_nearly_full", enabled=True)
    on_call.await_repeat(alert)
    free_space(panel, name)
    on_call.await_resolved(alert)
    assert "the database is full" in alert["cause"]


def test_another_cluster_at_the_same_address_puts_data_at_risk(
    panel, on_call, name, tmp_path
):
    with external(panel, name, tmp_path) as etcd:
        (member,) = etcd.members
        original = member.flags
        member.kill()
        member.flags = [
            *original,
            *(f"--data-dir={tmp_path}/other", "--initial-cluster-token=other"),
        ]
        member.start()
        alert = on_call.await_firing("data_at_risk", name, f"/clusters/{name}/")
        on_call.await_repeat(alert)
        member.kill()
        member.flags = original
        member.start()
        on_call.await_resolved(alert)
    assert "ID" in alert["cause"]


def test_missing_credentials_need_attention(panel, on_call, name):
    (member,) = create(panel, name)
    etcdctl(member["endpoint"], "user", "add", "root:a-password")
    etcdctl(member["endpoint"], "auth", "enable")
    alert = on_call.await_firing("needs_attention", name, f"/clusters/{name}/")
    on_call.await_repeat(alert)
    login = {"user": "root", "password": "a-password"}
    panel.run("PUT", f"/clusters/{name}/login/", login).require_success()
    on_call.await_resolved(alert)
    assert "credentials" in alert["next_step"]


def test_a_failed_operation_alerts_until_it_is_dismissed(
    panel, on_call, name, hold_points
):
    wanted = {"size": 1, "version": dependencies.etcd_dir("3.6").name, **ports(1)}
    (port,) = wanted["client_ports"]
    with hold_points.held("start_member.before_call") as held:
        operation = panel.create(name, "local", **wanted)
        held.await_worker()
        with socket.create_server(("127.0.0.1", port)):
            held.let_go()
            assert panel.ended(operation)["state"] == "failed"
    path = f"/operations/{operation}/"
    alert = on_call.await_firing("operation_failed", name, path)
    on_call.await_repeat(alert)
    panel.run("POST", f"{path}dismiss/").require_success()
    on_call.await_resolved(alert)
    assert str(port) in alert["cause"]
    assert "retry the operation or dismiss it" in alert["next_step"]


def test_a_paused_operation_alerts_until_it_is_resumed(
    panel, on_call, name, hold_points
):
    create(panel, name, size=3)
    with hold_points.held("stop_member.after_call") as held:
        operation = start(panel, f"/clusters/{name}/restart/")
        held.await_worker()
        path = f"/operations/{operation}/"
        assert panel.ask("POST", f"{path}pause/")[0] == 202
    alert = on_call.await_firing("operation_paused", name, path)
    on_call.await_repeat(alert)
    assert panel.ask("POST", f"{path}resume/")[0] == 202
    panel.succeeded(operation)
    on_call.await_resolved(alert)
    assert "has been paused since" in alert["cause"]
    assert alert["next_step"] == "Resume or cancel the operation."
