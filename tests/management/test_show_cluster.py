"""`manage.py show_cluster`: the health summary and the member table."""

import subprocess

import pytest
from django.core.management import CommandError

from clusters.core.text import say
from clusters.management.tables import display_width, format_table, truncate
from clusters.models import Cluster, Observation


@pytest.fixture
def running(create, worker):
    assert create("--wait", "--no-tls", "--token", "etcd-cluster").code == 0


def test_output_has_the_health_summary_and_members(manage, running):
    done = manage("show_cluster", "a")
    assert done.code == 0
    lines = done.out.splitlines()
    assert lines[0] == ("a: healthy. 3 of 3 members healthy; survives 1 more failure.")
    assert "etcd 3." in done.out
    assert "ade526d28b1f92f7  started  voter" in done.out
    assert done.out.count(", leader") == 1
    assert "http://etcd2:2380" in done.out
    assert "etcdctl --endpoints=127.0.0.1:23791," in done.out
    urls = "http://a-etcd1:2379,http://a-etcd2:2379,http://a-etcd3:2379"
    assert f"In a container: {urls}" in lines
    assert "work only in containers on the network a-net" in done.out
    assert "On another machine: The members listen only on 127.0.0.1" in done.out
    assert "Last operation: create: succeeded. All members are serving." in done.out
    assert "?" not in done.out


def test_the_etcdctl_line_needs_no_etcdctl_on_the_path(manage, running, monkeypatch):
    monkeypatch.setenv("PATH", "")
    lines = manage("show_cluster", "a").out.splitlines()
    (command,) = (line for line in lines if line.endswith(" member list -w table"))
    executable = command.partition(" --endpoints=")[0]
    version = subprocess.check_output(["/bin/sh", "-c", f"{executable} version"])
    assert version.startswith(b"etcdctl version")
    as_json = manage("show_cluster", "a", "--json").json()
    assert as_json["etcdctl"].startswith("etcdctl --endpoints=")


def test_the_etcdctl_line_of_a_cluster_with_tls_needs_no_files(manage, create, worker):
    assert create("--wait").code == 0
    lines = manage("show_cluster", "a").out.splitlines()
    assert "Connections: mutual TLS" in lines
    assert "etcdpanel etcdctl a member list -w table" in lines


def test_columns_are_aligned(manage, running):
    out = manage("show_cluster", "a").out
    head, *rows = out[out.index("NAME") :].splitlines()[:4]
    for title in ("ID", "STATUS", "HOST", "ENDPOINT", "VERSION"):
        at = head.index(f"  {title}") + 2
        assert all(row[at - 1] == " " != row[at] for row in rows)


def test_ids_are_marked_as_computed_before_the_first_check(manage, create):
    create()
    out = manage("show_cluster", "a").out
    assert out.startswith("a: creating.")
    assert out.count("? ") == 3
    assert "An ID with a question mark was computed" in out


def test_json_output_has_the_full_detail(manage, running):
    page = manage("show_cluster", "a", "--json").json()
    assert (page["name"], page["verdict"]["state"]) == ("a", "healthy")
    assert [member["status"] for member in page["members"]] == ["started"] * 3


def test_paused_repair_and_a_risky_release_are_shown(manage, create):
    create("--version", "3.5.1", "--accept", "release_corrupting")
    Cluster.objects.update(hands_off=True)
    out = manage("show_cluster", "a").out
    assert "Automatic repair is paused" in out
    assert "release_corrupting: etcd 3.5.0 to 3.5.2 can corrupt data" in out


def test_an_unknown_name_is_bad_input(manage):
    done = manage("show_cluster", "nix")
    assert (done.code, done.err) == (2, "name: There is no cluster named nix.\n")
    assert manage("show_cluster", "nix", "--json").json()["code"] == "no_such_cluster"


def test_wide_characters_take_two_columns():
    lines = format_table([("名称", "x"), ("a", "y")])
    assert lines == ["名称  x", "a     y"]
    assert display_width("é") == 1
    assert truncate("名称", 3) == "名"


def test_remedies_are_printed_below_the_summary(manage, running):
    note = {"code": "auth_on", "what": say("A login.").as_json(), "do": None}
    Observation.keep(
        "degraded",
        {
            "what": say("It is full.").as_json(),
            "code": "no_space",
            "commands": ["etcdctl defrag", "etcdctl alarm disarm"],
            "notes": [note | {"commands": []}],
            "drift": [say("connect etcd1").as_json()],
        },
        cluster=Cluster.objects.get(),
    )
    assert manage("show_cluster", "a").out.splitlines()[:6] == [
        "a: no_writes. It is full.",
        "Next step: Compact and defragment the database",
        "    etcdctl defrag",
        "    etcdctl alarm disarm",
        "auth_on: A login.",
        "Changed outside the panel: connect etcd1",
    ]


def test_member_failure_reason_is_printed_below_the_table(manage, running):
    why, advice = say("Its data is damaged."), say("Restore it.")
    facts = {"why": why.as_json(), "advice": advice.as_json(), "cause": "data_damaged"}
    row = Cluster.objects.get().members.get(name="etcd3")
    Observation.keep("crash_loop", facts, member=row)
    out = manage("show_cluster", "a").out
    assert "\netcd3: Its data is damaged. Replace etcd3: a new member" in out


def test_changed_cluster_id_can_be_accepted(manage, running):
    refused = manage("accept_cluster_id", "a")
    assert refused.code != 0
    assert "report neither a different cluster ID" in refused.err
    assert "etcdpanel cluster show a" in refused.err
    Observation.keep("degraded", {"found_id": "abc"}, cluster=Cluster.objects.get())
    done = manage("accept_cluster_id", "a", "--cluster-id", "abc")
    assert (done.code, done.out) == (0, "abc\n")
    assert "Accepted the cluster ID and data of a" in done.err
    assert manage("accept_cluster_id", "a", "--json").json()["cluster_id"] == "abc"


def test_database_size_is_shown(manage, running):
    Observation.objects.filter(cluster__name="a").update(
        facts={"space": {"size": 300 * 1024**2, "in_use": 1024**2, "quota": 1024**3}}
    )
    out = manage("show_cluster", "a").out.replace("\xa0", " ")
    assert "Database: 300.0 MB of 1.0 GB; defragmenting frees 299.0 MB." in out
    space = manage("show_cluster", "a", "--json").json()["space"]
    assert (space["size"], space["free"]) == (300 * 1024**2, 299 * 1024**2)
    assert "day" not in space


def test_the_window_and_what_is_due_are_shown(manage, running):
    flags = ("--time", "1 – 2", "--days", "sat- sun", "--time-zone", "UTC+8")
    saved = manage("set_maintenance_window", "a", *flags).out
    assert saved.startswith("Sat, Sun 01:00–02:00 UTC+8")
    with pytest.raises(CommandError, match="--days only once"):
        manage("set_maintenance_window", "a", *flags, "--days", "mon")
    assert manage("set_maintenance_window", "a", "--remove", "--days", "sat").code == 2
    assert manage("set_maintenance_window", "a", "--time", "").code == 2
    assert manage("set_maintenance_window", "a").out == saved
    manage("set_auto_defragment", "a", "on")
    row = Observation.objects.get(cluster__name="a")
    row.facts["space"] = {"size": 2**28, "in_use": 2**20, "quota": None}
    row.save()

    out = manage("show_cluster", "a").out

    assert f"Maintenance window: {saved}" in out
    assert "can be reclaimed.\nStarts at: " in out
    assert manage("show_cluster", "a", "--json").json()["auto_defragment"]["is_due"]
