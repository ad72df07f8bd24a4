"""The shipped alert rules, tested by promtool; the configuration and the dashboard."""

import json
import re
import shutil
from dataclasses import dataclass

import pytest
import yaml

from tests.support.health.prometheus import (
    SHIPPED,
    dashboard_queries,
    promtool,
    with_tls_job,
)

RULE_FILES = sorted(SHIPPED.glob("*.rules.yml"))
RULES = {
    rule["alert"]: rule
    for file in RULE_FILES
    for group in yaml.safe_load(file.read_text())["groups"]
    for rule in group["rules"]
}
MIB = 1024 * 1024
DAY = 86_400


@dataclass
class Case:
    """Series with one sample a minute, of which exactly one must cause the alert.

    It fires at the minute `fires_at`, and not one earlier.
    """

    alert: str
    fires_at: int
    summary: str
    labels: dict[str, str]
    series: dict[str, str]
    interval: str = "1m"


def steady(value):
    return f"{value}+0x60"


def rising(per_minute):
    return f"0+{per_minute}x60"


def series(metric, values, **labels):
    pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
    is_steady = not isinstance(values, str)
    return {f"{metric}{{{pairs}}}": steady(values) if is_steady else values}


def panel(metric, values, **labels):
    return series(f"etcdpanel_{metric}", values, **labels)


def member(name, **more):
    return {"job": "etcdpanel-members-a", "cluster": "a", "member": name, **more}


def etcd(metric, bad, good, **labels):
    """Return a series of `m1`, which must alert, of `m2`, and of a foreign job."""
    return (
        series(metric, bad, **member("m1", **labels))
        | series(metric, good, **member("m2", **labels))
        | series(metric, bad, **member("m3", **labels) | {"job": "other"})
    )


def latency(metric, threshold, **labels):
    """Return histograms whose p99 is just over the threshold for `m1`, under for m2."""
    counts = {0.9: (0, 0), 1: (0, 60), 1.1: (60, 60), float("inf"): (60, 60)}
    found = {}
    for factor, (bad, good) in counts.items():
        bound = str(factor * threshold).replace("inf", "+Inf")
        found |= etcd(f"{metric}_bucket", rising(bad), rising(good), le=bound, **labels)
    return found


def requests(bad_percent, good_percent):
    metric, put = "grpc_server_handled_total", {"grpc_method": "Put"}
    unary = {"grpc_type": "unary", **put}
    watch = {"grpc_type": "bidi_stream", "grpc_method": "Watch"}
    promote = {"grpc_type": "unary", "grpc_method": "MemberPromote"}
    failed = rising(bad_percent * 10), rising(good_percent * 10)
    passed = rising(1000 - bad_percent * 10), rising(1000 - good_percent * 10)
    return (
        etcd(metric, *failed, grpc_code="Unavailable", **unary)
        | etcd(metric, *passed, grpc_code="NotFound", **unary)
        | etcd(metric, rising(9), rising(9), grpc_code="Unavailable", **watch)
        | etcd(metric, rising(9), rising(9), grpc_code="FailedPrecondition", **promote)
        | series(metric, rising(9), grpc_code="Unavailable", **member("m4", **unary))
        | series("etcd_server_is_learner", "1+0x7 0+0x50", **member("m4"))
        | etcd("etcd_server_is_learner", 0, 0)
    )


A = {"cluster": "a"}
PUT = {"cluster": "a", "member": "m1", "grpc_method": "Put"}
SIZE, QUOTA = "etcd_mvcc_db_total_size_in_bytes", "etcd_server_quota_backend_bytes"
IN_USE = "etcd_mvcc_db_total_size_in_use_in_bytes"
EXPIRY = "cluster_certificate_expiry_timestamp_seconds"
REVISION = "etcd_debugging_mvcc_current_revision"
COMPACTED = "etcd_debugging_mvcc_compact_revision"
CASES = [
    Case(
        "EtcdpanelDown",
        4,
        "Prometheus cannot scrape etcdpanel.",
        {"job": "etcdpanel"},
        series("up", "1 1 0+0x9", job="etcdpanel") | series("up", 0, job="other"),
    ),
    Case(
        "EtcdpanelDown",
        2,
        "Prometheus cannot scrape etcdpanel.",
        {"job": "etcdpanel"},
        series("up", 1, job="other"),
    ),
    Case(
        "EtcdpanelComponentDown",
        1,
        "A component of etcdpanel is down: broker.",
        {"component": "broker"},
        panel("component_up", 0, component="broker")
        | panel("component_up", 1, component="database"),
    ),
    Case(
        "EtcdpanelAlertsNotEvaluated",
        7,
        "etcdpanel does not evaluate its alert rules.",
        {"instance": "a"},
        panel("alerts_last_evaluation_timestamp_seconds", 60, instance="a")
        | panel("alerts_last_evaluation_timestamp_seconds", rising(60), instance="b"),
    ),
    Case(
        "EtcdpanelChecksOverdue",
        3,
        "Clusters without a recent health check: 2.",
        {},
        panel("cluster_last_check_age_seconds", 61, cluster="a")
        | panel("cluster_last_check_age_seconds", 59, cluster="b")
        | panel("cluster_last_check_age_seconds", 61, cluster="c")
        | panel("cluster_operation", 1, cluster="c", state="running")
        | panel("cluster_last_check_age_seconds", 61, cluster="d")
        | panel("cluster_operation", 1, cluster="d", state="failed"),
    ),
    Case(
        "EtcdpanelNotificationsFailing",
        10,
        "etcdpanel cannot send to the channel ops.",
        {"channel": "ops"},
        panel("notification_channel_failing", 1, channel="ops")
        | panel("notification_channel_failing", 0, channel="mail"),
    ),
    Case(
        "EtcdpanelClusterNoQuorum",
        1,
        "a has no quorum.",
        A,
        panel("cluster_has_quorum", 0, **A)
        | panel("cluster_has_quorum", 1, cluster="b"),
    ),
    Case(
        "EtcdpanelClusterUnreachable",
        3,
        "No member of a answers the panel.",
        A | {"state": "unreachable"},
        panel("cluster_state", 1, state="unreachable", **A)
        | panel("cluster_state", 0, state="unreachable", cluster="b")
        | panel("cluster_state", 1, state="healthy", cluster="b"),
    ),
    Case(
        "EtcdpanelClusterUnreachable",
        3,
        "No member of a answers the panel.",
        A | {"code": "host_unreachable"},
        panel("cluster_state", 0, state="unreachable", **A)
        | panel("cluster_issue", 1, code="host_unreachable", **A),
    ),
    Case(
        "EtcdpanelClusterRefusesWrites",
        1,
        "a refuses writes: no_space.",
        A | {"code": "no_space"},
        panel("cluster_issue", 1, code="no_space", **A)
        | panel("cluster_issue", 1, code="quota_near", **A),
    ),
    Case(
        "EtcdpanelClusterDataAtRisk",
        1,
        "The data of a is at risk: differs.",
        A | {"code": "differs"},
        panel("cluster_issue", 1, code="differs", **A)
        | panel("cluster_issue", 1, code="no_space", **A),
    ),
    Case(
        "EtcdpanelTooFewVoters",
        5,
        "a has fewer voters than it should.",
        A | {"code": "fewer_voters"},
        panel("cluster_issue", 1, code="fewer_voters", **A)
        | panel("cluster_issue", 1, code="not_reachable", cluster="b"),
    ),
    Case(
        "EtcdpanelMemberDown",
        5,
        "m1 of a is not serving.",
        A | {"member": "m1"},
        panel("member_serving", 0, member="m1", **A)
        | panel("cluster_has_quorum", 1, **A)
        | panel("cluster_operation", 1, kind="snapshot", state="running", **A)
        | panel("member_serving", 1, member="m2", **A)
        | panel("member_serving", 0, member="m3", **A)
        | panel("member_stopped", 1, member="m3", **A)
        | panel("member_serving", 0, member="m1", cluster="b")
        | panel("cluster_operation", 1, kind="upgrade", state="running", cluster="b")
        | panel("member_serving", 0, member="m1", cluster="c")
        | panel("cluster_has_quorum", 0, cluster="c"),
    ),
    Case(
        "EtcdpanelQuotaNearlyFull",
        10,
        "a uses 81% of its quota.",
        A,
        panel("cluster_database_size_bytes", 81, **A)
        | panel("cluster_database_quota_bytes", 100, **A)
        | panel("cluster_database_size_bytes", 79, cluster="b")
        | panel("cluster_database_quota_bytes", 100, cluster="b"),
    ),
    Case(
        "EtcdpanelHostDown",
        5,
        "The panel cannot use the host h1, which has members.",
        {"host": "h1"},
        panel("host_usable", 0, host="h1")
        | panel("host_members", 1, host="h1")
        | panel("host_usable", 0, host="h2")
        | panel("host_members", 0, host="h2")
        | panel("host_usable", 1, host="h3")
        | panel("host_members", 1, host="h3")
        | panel("host_usable", 0, host="h4")
        | panel("host_members", 1, host="h4")
        | panel("member_info", 1, cluster="a", member="m", host="h4")
        | panel("member_stopped", 1, cluster="a", member="m"),
    ),
    Case(
        "EtcdpanelHostDiskNearlyFull",
        10,
        "The disk of h1 is 91% full.",
        {"host": "h1"},
        {
            name: values
            for host, free, members in (("h1", 9, 1), ("h2", 11, 1), ("h3", 1, 0))
            for name, values in (
                panel("host_disk_free_bytes", free, host=host)
                | panel("host_disk_size_bytes", 100, host=host)
                | panel("host_members", members, host=host)
            ).items()
        },
    ),
    Case(
        "EtcdpanelBackupOverdue",
        10,
        "The scheduled snapshot of a is overdue.",
        A | {"code": "backup_overdue"},
        panel("cluster_warning", 1, code="backup_overdue", **A)
        | panel("cluster_warning", 1, code="ca_expiring", **A),
    ),
    Case(
        "EtcdpanelBackupVerificationFailed",
        1,
        "A snapshot of a failed its test restore.",
        A | {"rule": "backup_verification_failed"},
        panel("cluster_alerts_firing", 1, rule="backup_verification_failed", **A)
        | panel("cluster_alerts_firing", 1, rule="slow_disk", **A),
    ),
    Case(
        "EtcdpanelDrillFailed",
        1,
        "The recovery drill of a from nas failed.",
        A | {"destination": "nas"},
        panel("cluster_last_drill_passed", 0, destination="nas", **A)
        | panel("cluster_last_drill_passed", 1, destination="s3", **A)
        | panel("cluster_last_drill_passed", 0, destination="nas", cluster="dismissed")
        | panel("cluster_warning", 1, code="drill_failed", **A),
    ),
    Case(
        "EtcdpanelDrillOverdue",
        10,
        "The weekly recovery drill of a is overdue.",
        A | {"code": "drill_overdue"},
        panel("cluster_warning", 1, code="drill_overdue", **A)
        | panel("cluster_warning", 1, code="ca_expiring", **A),
    ),
    Case(
        "EtcdpanelDestinationFailing",
        15,
        "The backup destination nas is failing.",
        {"destination": "nas"},
        panel("destination_failing", 1, destination="nas")
        | panel("destination_failing", 0, destination="s3"),
    ),
    Case(
        "EtcdpanelCertificateExpiring",
        10,
        "A client certificate of a expires within 30 days.",
        A | {"kind": "client"},
        panel(EXPIRY, 29 * DAY, kind="client", **A)
        | panel(EXPIRY, 31 * DAY, kind="ca", **A),
    ),
    Case(
        "EtcdpanelOperationFailed",
        1,
        "The operation resize on a failed.",
        A | {"kind": "resize", "state": "failed"},
        panel("cluster_operation", 1, kind="resize", state="failed", **A)
        | panel("cluster_operation", 1, kind="resize", state="running", cluster="b"),
    ),
    Case(
        "EtcdpanelOperationPaused",
        30,
        "The operation upgrade on a is still paused.",
        A | {"kind": "upgrade", "state": "paused"},
        panel("cluster_operation", 1, kind="upgrade", state="paused", **A)
        | panel("cluster_operation", 1, kind="upgrade", state="running", cluster="b"),
    ),
    Case(
        "EtcdMemberNotScraped",
        10,
        "Prometheus cannot scrape m1 of a.",
        member("m1"),
        etcd("up", 0, 1)
        | series("up", 0, **member("m4"))
        | panel("member_stopped", 1, member="m4", **A),
    ),
    Case(
        "EtcdMajorityDown",
        5,
        "No majority of a answers Prometheus.",
        A,
        etcd("up", 0, 1)
        | series("up", "1 1 0+0x9", **member("m4"))
        | panel("cluster_state", 0, state="creating", **A)
        | series("up", 0, **member("m1", cluster="firewalled"))
        | panel("cluster_has_quorum", 1, cluster="firewalled")
        | series("up", 0, **member("m1", cluster="new"))
        | panel("cluster_state", 1, state="creating", cluster="new")
        | series("up", 0, **member("m1", cluster="off"))
        | panel("cluster_state", 1, state="stopped", cluster="off"),
    ),
    Case(
        "EtcdNoLeader",
        1,
        "m1 of a has no leader.",
        member("m1"),
        etcd("etcd_server_has_leader", 0, 1),
    ),
    Case(
        "EtcdFrequentElections",
        25,
        "a changed its leader 4 or more times in 15 minutes.",
        A,
        etcd("etcd_server_leader_changes_seen_total", "1+0x16 2 3 4 5+0x20", 1),
    ),
    Case(
        "EtcdProposalsFailing",
        23,
        "Proposals fail on m1 of a.",
        member("m1"),
        etcd("etcd_server_proposals_failed_total", rising(600), rising(290)),
    ),
    Case(
        "EtcdSlowFsync",
        11,
        "Slow disk on m1 of a: the p99 of fsync is over 0.5 s.",
        member("m1"),
        latency("etcd_disk_wal_fsync_duration_seconds", 0.5),
    ),
    Case(
        "EtcdVerySlowFsync",
        11,
        "Slow disk on m1 of a: the p99 of fsync is over 1 s.",
        member("m1"),
        latency("etcd_disk_wal_fsync_duration_seconds", 1),
    ),
    Case(
        "EtcdSlowCommit",
        11,
        "Slow disk on m1 of a: the p99 of commits is over 0.25 s.",
        member("m1"),
        latency("etcd_disk_backend_commit_duration_seconds", 0.25),
    ),
    Case(
        "EtcdSlowPeerLink",
        11,
        "The link from m1 of a to the member 1f is slow.",
        member("m1", To="1f"),
        latency("etcd_network_peer_round_trip_time_seconds", 0.15, To="1f"),
    ),
    Case(
        "EtcdPeerSendsFailing",
        21,
        "m1 of a cannot send to the member 1f.",
        member("m1", To="1f"),
        etcd("etcd_network_peer_sent_failures_total", rising(2), rising(0.5), To="1f"),
    ),
    Case(
        "EtcdQuotaAlmostFull",
        10,
        "m1 of a uses 96% of its quota.",
        member("m1"),
        etcd(SIZE, 96, 94) | etcd(QUOTA, 100, 100),
    ),
    Case(
        "EtcdQuotaFillingFast",
        11,
        "m1 of a will reach its quota within 4 hours.",
        member("m1"),
        etcd(SIZE, rising(5), rising(3))
        | etcd(QUOTA, 1000, 1000)
        | series(SIZE, rising(5), **member("unlimited"))
        | series(QUOTA, -1, **member("unlimited")),
    ),
    Case(
        "EtcdDatabaseFragmented",
        10,
        "Over half of the database of m1 of a is unused.",
        member("m1"),
        etcd(IN_USE, 101 * MIB, 110 * MIB)
        | etcd(SIZE, 210 * MIB, 210 * MIB)
        | series(IN_USE, 99 * MIB, **member("small"))
        | series(SIZE, 900 * MIB, **member("small")),
    ),
    Case(
        "EtcdCompactionStalled",
        24 * 60 + 10,
        "m1 of a has not compacted for a day.",
        member("m1"),
        etcd(COMPACTED, "5+0x300", "5+1x300")
        | etcd(REVISION, "9+40x300", "9+40x300")
        | series(COMPACTED, "5+0x300", **member("quiet"))
        | series(REVISION, "9+30x300", **member("quiet")),
        interval="5m",
    ),
    Case(
        "EtcdRequestsFailing",
        11,
        "Over 1% of Put requests fail on m1 of a.",
        PUT,
        requests(1.1, 0.9),
    ),
    Case(
        "EtcdManyRequestsFailing",
        6,
        "Over 5% of Put requests fail on m1 of a.",
        PUT,
        requests(5.1, 4.9),
    ),
    Case(
        "EtcdSlowRequests",
        11,
        "Put requests are slow on m1 of a.",
        PUT,
        {
            name: values
            for method in ("Put", "Defragment")
            for name, values in latency(
                "grpc_server_handling_seconds",
                0.15,
                grpc_type="unary",
                grpc_method=method,
            ).items()
        },
    ),
]


def unit_test(case):
    """Return a case in the format of `promtool test rules`."""
    rule = RULES[case.alert]
    expected = {
        "exp_labels": case.labels | rule["labels"],
        "exp_annotations": rule["annotations"] | {"summary": case.summary},
    }
    return {
        "name": case.alert,
        "interval": case.interval,
        "input_series": [{"series": s, "values": v} for s, v in case.series.items()],
        "alert_rule_test": [
            {"alertname": case.alert, "eval_time": f"{minute}m", "exp_alerts": alerts}
            for minute, alerts in ((case.fires_at - 1, []), (case.fires_at, [expected]))
        ],
    }


def test_every_rule_has_a_case():
    assert {case.alert for case in CASES} == set(RULES)


@pytest.mark.real
def test_rules_fire_past_their_threshold_and_hold_time(tmp_path):
    """promtool evaluates every rule up to the last time in a file: hence two files."""
    files = {}
    for case in CASES:
        files.setdefault(tmp_path / f"{case.interval}.yml", []).append(unit_test(case))
    for path, tests in files.items():
        content = {
            "rule_files": [str(file) for file in RULE_FILES],
            "evaluation_interval": path.stem,
            "tests": tests,
        }
        path.write_text(json.dumps(content))

    promtool("test", "rules", *files)


@pytest.mark.real
@pytest.mark.parametrize("edit", [str, with_tls_job])
def test_example_configuration_is_valid(tmp_path, edit):
    folder = shutil.copytree(SHIPPED, tmp_path / "files")
    example = folder / "prometheus.yml"
    example.write_text(edit(example.read_text()))
    (folder / "shop-prometheus").mkdir()
    (folder / "etcdpanel.token").touch()
    for name in ("ca.crt", "client.crt", "client.key"):
        (folder / "shop-prometheus" / name).touch()

    promtool("check", "config", "--lint-fatal", example)


def test_dashboard_panels_use_its_variables_and_do_not_overlap():
    dashboard = json.loads((SHIPPED / "grafana-dashboard.json").read_text())
    variables = {one["name"] for one in dashboard["templating"]["list"]}
    panels = dashboard["panels"]
    cells = [
        (x, y)
        for box in (one["gridPos"] for one in panels)
        for x in range(box["x"], box["x"] + box["w"])
        for y in range(box["y"], box["y"] + box["h"])
    ]

    assert variables == {"datasource", "cluster"}
    assert {one["datasource"]["uid"] for one in panels if "targets" in one} == {
        "${datasource}"
    }
    used = set(re.findall(r"\$(\w+)", " ".join(dashboard_queries())))
    assert used == {"cluster", "__rate_interval"}
    assert len({one["id"] for one in panels}) == len(panels)
    assert len(set(cells)) == len(cells)


def test_dashboard_rates_span_four_scrapes():
    """Without a query's `interval`, Grafana assumes that scrapes are 15 s apart."""
    dashboard = json.loads((SHIPPED / "grafana-dashboard.json").read_text())
    example = yaml.safe_load((SHIPPED / "prometheus.yml").read_text())
    targets = [one for each in dashboard["panels"] for one in each.get("targets", ())]

    assert {t.get("interval") for t in targets if "$__rate_interval" in t["expr"]} == {
        example["global"]["scrape_interval"]
    }
