"""`manage.py create_cluster`: arguments, errors, output and waiting."""

import json
import os
import sys
import sysconfig
from datetime import timedelta
from itertools import pairwise
from types import SimpleNamespace

import pytest
from django.core.management import load_command_class
from django.db import OperationalError
from django.utils import timezone

from clusters import actions, queries
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.core.request import DiscoveryRequest
from clusters.core.text import say
from clusters.management import host_checks, operation_start, progress
from clusters.management.arguments import parse_cluster_request
from clusters.management.base import shell_language
from clusters.models import Cluster, Host, Member, Operation
from tests.management.conftest import FakeTerminal
from tests.support import builders


def test_command_prints_the_queued_operation(create):
    done = create()
    operation = Operation.objects.get()
    assert (done.code, done.err) == (0, "")
    assert f"operation {operation.pk}" in done.out
    assert (operation.actor_name, operation.via) == ("(command)", "command")


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("", (True, True, COMPACTION)),
        ("--tls --auto-defragment", (True, True, COMPACTION)),
        ("--no-tls", (False, True, COMPACTION | NARROW_CORS)),
        (
            "--no-auto-defragment --option auto_compaction_retention=0",
            (True, False, {"auto_compaction_retention": "0"}),
        ),
    ],
)
def test_each_default_can_be_declined(create, arguments, expected):
    done = create(*arguments.split())
    assert (done.code, done.err) == (0, "")
    cluster = Cluster.objects.get()
    defragments = hasattr(cluster, "auto_defragmentation")
    assert (bool(cluster.tls), defragments, cluster.options) == expected


def test_json_output_has_the_operation_and_cluster(create):
    result = create("--json").json()
    operation = Operation.objects.get()
    assert result == {
        "operation": str(operation.pk),
        "cluster": "a",
        "kind": "create",
        "state": "queued",
        "hosts": ["world"],
    }


def test_every_argument_reaches_the_definition(create):
    arguments = (
        "--size 3 --version 3.6.17 --bootstrap static --token etcd-cluster "
        "--member-name x --member-name y --member-name z --client-port 23001 "
        "--client-port 23002 --client-port 23003 --peer-port 23011 --peer-port 23012 "
        "--peer-port 23013 --bind-address 0.0.0.0 --accept published_beyond_loopback "
        "--image mirror.example/etcd:v3.6.17 --network office --keep-on-failure "
        "--option heartbeat-interval=50 --option pre_vote=false "
        "--option=--auto-compaction-retention=1h"
    )
    assert create(*arguments.split()).code == 0
    cluster = Cluster.objects.get()
    assert (cluster.version, cluster.token) == ("3.6.17", "etcd-cluster")
    assert (cluster.image, cluster.network) == ("mirror.example/etcd:v3.6.17", "office")
    assert (cluster.bind_address, cluster.accepted) == (
        "0.0.0.0",
        ["published_beyond_loopback"],
    )
    assert cluster.options == {
        "heartbeat_interval": 50,
        "pre_vote": False,
        "auto_compaction_retention": "1h",
    }
    members = Member.objects.values_list("name", "client_port", "peer_port")
    assert list(members) == [
        ("x", 23001, 23011),
        ("y", 23002, 23012),
        ("z", 23003, 23013),
    ]
    assert Operation.objects.get().keep


@pytest.mark.parametrize("written", ["010000", "10_000", "0x2710"])
def test_numeric_options_accept_several_notations(create, written):
    assert create("--option", f"snapshot-count={written}").code == 0
    assert Cluster.objects.get().options == COMPACTION | {"snapshot_count": 10_000}


def test_every_discovery_argument_reaches_the_request():
    command = load_command_class("clusters", "create_cluster")
    arguments = (
        "a --extra-members 2 --store meet --discovery-url u --discovery-token t"
        " --service s --domain d --service-name n --dns external --subnet 10.9.0.0/24"
        " --name-server 10.0.0.1 --name-server 10.0.0.2 --address 10.9.0.2"
    )
    given = command.create_parser("manage.py", "create_cluster").parse_args(
        arguments.split()
    )
    request = parse_cluster_request(given)
    assert request.extra_members == 2
    assert request.discovery == DiscoveryRequest(
        store="meet",
        url="u",
        token="t",
        service="s",
        domain="d",
        service_name="n",
        dns="external",
        subnet="10.9.0.0/24",
        name_servers=("10.0.0.1", "10.0.0.2"),
        addresses=("10.9.0.2",),
    )


def test_dns_plan_shows_the_domain_and_zone_records(create):
    arguments = "--bootstrap dns_srv --domain etcd.example --dry-run"
    done = create(*arguments.split())
    assert (done.code, done.err) == (0, "")
    assert "Members find each other by dns_srv at etcd.example." in done.out
    assert "_etcd-server-ssl._tcp.etcd.example." in done.out


def test_discovery_error_names_its_field(create):
    done = create("--bootstrap", "discovery_v2", "--version", "3.5.36")
    assert done.code == 2
    assert done.err.startswith("discovery.store: There is no discovery store for v2")


def test_hosts_are_assigned_round_robin(create):
    Host.objects.create(name="other", kind="memory")
    create("--host", "other")
    hosts = Member.objects.values_list("host__name", flat=True)
    assert list(hosts) == ["world", "other", "world"]


def test_each_problem_is_a_line_and_nothing_is_written(create):
    done = create("--size", "9", "--option", "heartbeat-interval=x", name="Bad")
    assert (done.code, done.out) == (2, "")
    lines = done.err.splitlines()
    assert lines[0].startswith("name: Use at most 40 characters: a-z")
    assert lines[1] == "size: Choose 1, 3, 5 or 7 members."
    assert lines[2].startswith("options.heartbeat_interval: Use a whole number")
    assert not Cluster.objects.exists()


def test_json_errors_are_grouped_by_field(create):
    done = create("--size", "4", "--json")
    result = done.json()
    assert (done.code, done.err, result["code"]) == (2, "", "size_even")
    assert result["errors"]["size"][0]["can_accept"]


@pytest.mark.parametrize("option", ["heartbeat-interval", ""])
def test_an_option_without_a_value_is_refused(create, option):
    assert create("--option", option).err.startswith("option: Write KEY=VALUE")


def test_unknown_option_lists_the_supported_ones(create):
    done = create("--option", "data-dir=/tmp")
    assert done.err.startswith("options.data_dir: data_dir is not a supported option")
    assert "the panel manages the members' files" in done.err
    assert "heartbeat_interval" in create("--option", "colour=red").err


def test_a_warning_says_how_to_accept_it(create):
    done = create("--size", "4")
    assert done.code == 2
    assert "To accept it: --accept size_even" in done.err
    assert create("--size", "4", "--accept", "size_even").code == 0


@pytest.mark.parametrize(
    ("typed", "code", "accepted"),
    [
        ("y\n", 0, [["size_even", "release_corrupting"]]),
        ("\n", 2, []),
    ],
)
def test_terminal_prompts_once_for_all_warnings(
    create, monkeypatch, typed, code, accepted
):
    monkeypatch.setattr(sys, "stdin", FakeTerminal(typed))
    done = create("--size", "4", "--version", "3.5.1")
    assert done.code == code
    assert done.err.startswith("size: With 4 members, the quorum is 3 ")
    assert "\nversion: etcd 3.5.0 to 3.5.2 can corrupt data" in done.err
    assert done.out.count("Create it anyway? [y/N] ") == 1
    assert list(Cluster.objects.values_list("accepted", flat=True)) == accepted


def test_no_prompt_for_errors_or_json_output(create, monkeypatch):
    monkeypatch.setattr(sys, "stdin", FakeTerminal("y\ny\n"))
    assert create("--size", "4", "--json").json()["code"] == "size_even"
    done = create("--size", "4", "--bind-address", "x")
    assert (done.code, done.out) == (2, "")
    assert "To accept it: --accept size_even" in done.err


def test_manage_py_never_prompts(host, monkeypatch, capsys):
    """Otherwise older scripts started from a terminal would wait forever."""
    monkeypatch.setattr(sys, "stdin", FakeTerminal("y\n"))
    command = load_command_class("clusters", "create_cluster")
    arguments = ["create_cluster", "a", "--host", "world", "--size", "4"]

    with pytest.raises(SystemExit) as ended:
        command.run_from_argv(["manage.py", *arguments])

    assert ended.value.code == 2
    assert "To accept it: --accept size_even" in capsys.readouterr().err


def test_conflict_reports_the_running_operation(create):
    create()
    done = create()
    operation = Operation.objects.get()
    assert done.code == 3
    assert "(command) started create of a" in done.err
    assert "Wait for that operation to finish, or cancel it." in done.err
    result = create("--json").json()
    assert (result["code"], result["operation"]) == (
        "operation_running",
        str(operation.pk),
    )


def test_a_dry_run_prints_the_plan_and_writes_nothing(create):
    done = create("--dry-run", "--no-tls", "--token", "etcd-cluster")
    assert done.code == 0
    assert "of which 1 can fail" in done.out
    assert "etcd1  ade526d28b1f92f7  world  127.0.0.1:23791" in done.out
    assert "start_member etcd1@world: not running yet" in done.out
    assert not Cluster.objects.exists()
    assert not Operation.objects.exists()


def test_single_member_plan_uses_the_singular(create):
    plan = create("--dry-run", "--size", "1", "--version", "3.7.4").out
    assert plan.startswith("a: 1 member of etcd 3.7.4, survives no failure\n")


def test_json_dry_run_has_the_whole_plan(create):
    plan = create("--dry-run", "--json").json()
    assert plan["name"] == plan["spec"]["name"] == "a"
    assert [member["name"] for member in plan["members"]] == ["etcd1", "etcd2", "etcd3"]
    assert plan["steps"][0]["kind"] == "check_host"


# Waiting for completion


def test_wait_prints_each_line_and_then_the_members(create, late_worker, monkeypatch):
    monkeypatch.setenv("PATH", sysconfig.get_path("scripts"), prepend=os.pathsep)
    done = create("--wait", "--no-tls", "--token", "etcd-cluster")
    assert (done.code, done.err) == (0, "")
    assert done.out.startswith("[0/0] ")
    assert "[1/15] " in done.out
    assert "[15/15] " in done.out
    assert "Start etcd2: not running yet" in done.out
    assert "a: All members are serving." in done.out
    table = done.out[done.out.index("NAME") :].splitlines()
    assert table[1].split()[:3] == ["etcd1", "ade526d28b1f92f7", "started"]
    assert len({line.index("world") for line in table[1:4]}) == 1
    assert table[4] == "These endpoints work only on world."
    assert table[5].startswith("etcdctl --endpoints=127.0.0.1:23791,")


def test_terminal_progress_redraws_one_line(create, late_worker, world):
    world.delay(0.05)
    done = create("--wait", on=FakeTerminal)
    assert done.code == 0
    drawn = done.out.split("\r\x1b[K")
    assert drawn[1].startswith("[------------------------] 0/0  queued")
    assert any("etcd1" in frame.partition("\n[#")[2] for frame in drawn)
    assert any("\netcd1   world  not yet  not yet" in frame for frame in drawn)
    # Each frame erases all lines of the one before it.
    for frame, following in pairwise(drawn):
        assert following.count("\x1b[A") == frame.count("\n")
    assert "\netcd3   world  yes      yes" in drawn[-1]
    assert "\na: All members are serving.\n" in drawn[-1]


def test_wait_with_json_prints_one_result(create, worker):
    done = create("--wait", "--json")
    result = done.json()
    assert (done.code, result["state"], result["kind"]) == (0, "succeeded", "create")
    assert result["operation"] == result["id"] == str(Operation.objects.get().pk)
    assert {step["state"] for step in result["steps"]} == {"succeeded"}
    assert [member["status"] for member in result["members"]] == ["started"] * 3


def test_failure_prints_the_reason_and_advice(create, worker, world):
    world.add_volume("a-etcd1-data")
    done = create("--wait")
    assert done.code == 1
    assert done.err.startswith("create of a: rejected.\n")
    assert done.err.splitlines()[-1] == f"Error code: {Operation.objects.get().code}"
    assert "a-etcd1-data" in done.err
    assert len(done.err.splitlines()) >= 2


def test_failure_prints_the_last_log_lines_of_the_member(create, worker, world):
    world.die_on_start("a-etcd2", ["panic: tocommit(7) is out of range"], times=99)
    done = create("--wait")
    assert done.code == 1
    assert "  | panic: tocommit(7) is out of range" in done.err


def test_json_failure_has_a_code_and_exits_with_1(create, worker, world):
    world.add_volume("a-etcd1-data")
    done = create("--wait", "--json")
    assert (done.code, done.json()["state"]) == (1, "rejected")
    assert done.json()["code"] == "name_conflict"


def test_timeout_leaves_the_operation_running(create):
    done = create("--wait", "--timeout", "0.3")
    assert done.code == 4
    assert "Not finished after 0.3 s; it is queued." in done.err
    assert f"manage.py show_operation {Operation.objects.get().pk} --follow" in done.err
    assert Operation.objects.get().state == "queued"
    result = create("--wait", "--timeout", "0.3", "--json", name="b")
    assert (result.code, result.json()["timed_out"]) == (4, True)


@pytest.mark.parametrize(
    ("state", "words"),
    [
        ("queued", "No worker has started it yet. Is the panel running?"),
        ("running", "No progress for"),
    ],
)
def test_stall_notice_is_printed_once(create, monkeypatch, state, words):
    monkeypatch.setattr(progress, "QUEUED_WARNING_SECONDS", 0.1)
    monkeypatch.setattr(progress, "STALL_WARNING_SECONDS", 0.1)
    start = actions.create_cluster

    def started(*args):
        operation = start(*args)
        Operation.objects.update(state=state)
        return operation

    monkeypatch.setattr(actions, "create_cluster", started)
    done = create("--wait", "--timeout", "3")
    assert done.out.count(words) == 1


def test_a_long_step_of_a_live_worker_is_not_called_a_stall(create, monkeypatch):
    monkeypatch.setattr(progress, "STALL_WARNING_SECONDS", 0)
    create()
    now, detector = timezone.now(), progress.StallDetector()
    hour = timedelta(hours=1)
    Operation.objects.update(
        state="running", started_at=now, next_run_at=now - hour, lease_until=now + hour
    )
    running = queries.operation_progress(Operation.objects.get().pk)
    assert "still running" in detector.notice(running)
    assert not detector.notice(running)
    Operation.objects.update(lease_until=now - hour)
    assert "No progress for" in detector.notice(running)


def test_no_stall_notice_if_a_worker_starts_in_time(create, monkeypatch, worker):
    monkeypatch.setattr(progress, "QUEUED_WARNING_SECONDS", 120)
    assert "No worker" not in create("--wait").out


def test_ctrl_c_ends_the_waiting_and_not_the_operation(create, monkeypatch):
    def interrupted(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(operation_start, "follow_operation", interrupted)
    done = create("--wait")
    assert done.code == 130
    assert "The operation continues." in done.err
    assert Operation.objects.get().state == "queued"


# Environment


def test_database_error_is_reported_with_advice(create, monkeypatch):
    def away(*_):
        raise OperationalError("no such table: clusters_cluster")

    monkeypatch.setattr(actions, "create_cluster", away)
    done = create()
    assert done.code == 1
    assert "Cannot use the panel's database: no such table" in done.err
    assert "Start the panel once" in done.err


@pytest.mark.parametrize(
    ("shell", "language"),
    [
        ({}, "en"),
        ({"LANG": "C.UTF-8"}, "en"),
        ({"LANG": "de_DE.UTF-8"}, "en"),
        ({"LANG": "zh_CN.UTF-8"}, "zh-hans"),
        ({"LANG": "en_GB.UTF-8", "LC_ALL": "zh_CN"}, "zh-hans"),
    ],
)
def test_language_follows_the_shell_locale(monkeypatch, shell, language):
    for name, value in shell.items():
        monkeypatch.setenv(name, value)
    assert shell_language() == language


def test_json_output_is_always_valid_json(create):
    for arguments in ([], ["--size", "4"], ["--dry-run"], ["--host", "nowhere"]):
        json.loads(create("--json", *arguments).out)


# Without a host


def test_host_is_chosen_automatically_and_reported(manage, host, worker):
    done = manage("create_cluster", "shop", "--wait")
    assert (done.code, done.err) == (0, "")
    assert done.out.startswith("Host: world. To choose another one, use --host.\n")
    assert "shop: All members are serving." in done.out


def test_json_output_includes_the_chosen_host(manage, host):
    assert manage("create_cluster", "a", "--json").json()["hosts"] == ["world"]
    plan = manage("create_cluster", "b", "--dry-run", "--json").json()
    assert {member["host"] for member in plan["members"]} == {"world"}


def test_command_waits_for_the_first_host_check(manage, host, monkeypatch):
    views = [[SimpleNamespace(usable=None)], [SimpleNamespace(usable=True)]]
    monkeypatch.setattr(queries, "host_list", lambda: views.pop(0))
    assert manage("create_cluster", "a").code == 0
    assert not views


def test_without_a_usable_host_each_is_named_with_its_reason(manage, db, monkeypatch):
    monkeypatch.setattr(host_checks, "TIMEOUT_SECONDS", 0.0)
    builders.host_row("new", looked_at=False)
    reason = {"reason": say("No engine answers."), "cure": say("Start Docker.")}
    builders.host_row("far", usable=False, versions=(), **reason)
    done = manage("create_cluster", "a")
    assert done.code == 2
    assert done.err.splitlines() == [
        "hosts: No host is usable, so none was chosen.",
        "hosts: new has not been checked yet. Try again in a few seconds.",
        "hosts: far cannot be used: No engine answers. Start Docker.",
    ]
    assert not Cluster.objects.exists()
