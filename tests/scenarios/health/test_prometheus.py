"""A real Prometheus, configured with the exported files, scrapes a real panel."""

import math
import re
import time
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest
import requests

from clusters.core.metrics.series import Series
from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import ports, remove_containers, unique
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.etcd.etcd_auth import ENABLING_WARNINGS, enable_auth
from tests.support.external.external_etcd import running_etcd
from tests.support.health.prometheus import (
    dashboard_queries,
    promtool,
    running_prometheus,
    with_tls_job,
)
from tests.support.tls.tls_clients import ClientFiles, etcdctl
from tests.up.panels import until

INTERVAL, STEP = 2, 30
DEADLINE_SECONDS = 300
ODD_NAME = 'node "1" \\ {x}'
MEMBERS = ("etcd1", "etcd2", "etcd3")
SHOP = '{cluster="shop"}'


def peak(query):
    return f"max_over_time(({query})[WINDOW:1s])"


def p99(histogram, function="irate", window="1m"):
    rates = f"{function}({histogram}_bucket{SHOP}[{window}])"
    return f"max by (member) (histogram_quantile(0.99, {rates}) > 0)"


def gain(counter):
    return f"{counter}{SHOP} - {counter}{SHOP} offset WINDOW"


def rate(counter):
    return f"rate({counter}{SHOP}[WINDOW])"


READS = 'grpc_server_started_total{cluster="shop", grpc_method=~"Range.*"}'
DURATIONS = (
    "sum by (member, le) (irate(etcd_server_request_duration_seconds_bucket"
    '{cluster="shop", type=~"Range|Put|DeleteRange|Txn|ReadonlyTxn"}[1m]))'
)
# Nothing in the scenario fails or watches.
MAY_BE_ZERO = {
    Series.FAILED_PROPOSALS,
    Series.WATCHERS,
    Series.SLOW_WATCHERS,
    Series.LEASES,
}
REQUESTS = (
    'grpc_server_started_total{cluster="shop", grpc_type="unary", '
    'grpc_service!~".*(Maintenance|Cluster)"}'
)
# The PromQL for a chart's point over its WINDOW, and the relative tolerance. A point
# keeps the peak of its scrapes, whose moments differ from those of Prometheus.
EQUIVALENTS = {
    Series.SIZE: (peak(f"etcd_mvcc_db_total_size_in_bytes{SHOP}"), 0.05),
    Series.IN_USE: (peak(f"etcd_mvcc_db_total_size_in_use_in_bytes{SHOP}"), 0.05),
    Series.QUOTA: (f"etcd_server_quota_backend_bytes{SHOP}", 0),
    Series.MEMORY: (peak(f"process_resident_memory_bytes{SHOP}"), 0.05),
    Series.FSYNC: (peak(p99("etcd_disk_wal_fsync_duration_seconds")), 0.3),
    Series.COMMIT: (peak(p99("etcd_disk_backend_commit_duration_seconds")), 0.3),
    Series.PEER_ROUND_TRIP: (
        peak(p99("etcd_network_peer_round_trip_time_seconds", "rate", "30s")),
        0.3,
    ),
    Series.REQUESTS: (f"sum by (member) (rate({REQUESTS}[WINDOW]))", 0.2),
    Series.FAILED_PROPOSALS: (gain("etcd_server_proposals_failed_total"), 0),
    Series.LEADER_CHANGES: (gain("etcd_server_leader_changes_seen_total"), 0),
    Series.KEYS: (peak(f"etcd_debugging_mvcc_keys_total{SHOP}"), 0.05),
    Series.WATCHERS: (peak(f"etcd_debugging_mvcc_watcher_total{SHOP}"), 0),
    Series.LEASES: (peak(f"etcd_debugging_lease_granted_total{SHOP}"), 0),
    Series.SLOW_WATCHERS: (peak(f"etcd_debugging_mvcc_slow_watcher_total{SHOP}"), 0),
    Series.READS: (f"sum by (member) (rate({READS}[WINDOW]))", 0.3),
    Series.WRITES: (rate("etcd_debugging_mvcc_current_revision"), 0.2),
    Series.RECEIVED: (rate("etcd_network_client_grpc_received_bytes_total"), 0.3),
    Series.SENT: (rate("etcd_network_client_grpc_sent_bytes_total"), 0.3),
    Series.REQUEST_LATENCY: (peak(f"histogram_quantile(0.99, {DURATIONS}) > 0"), 0.3),
}


def run(panel, path, body=None):
    status, answer = panel.ask("POST", path, body or {})
    assert status == 202, answer
    panel.succeeded(answer["operation"])


def configure(panel, folder):
    """Follow the guide; only the panel's port and the intervals differ."""
    panel.manage("export_prometheus", "--to", str(folder))
    files = ClientFiles(folder / "shop-prometheus")
    panel.manage("issue_certificate", "shop", "prometheus", "--to", str(files.folder))
    (folder / "etcdpanel.token").write_text(f"{panel.token}\n")
    example = folder / "prometheus.yml"
    text = with_tls_job(example.read_text()).replace(": 30s", f": {INTERVAL}s")
    assert ":8000" in text
    example.write_text(text.replace(":8000", f":{panel.panel.port}"))
    return files


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Three processes with TLS under load, a container, and an external cluster."""
    dependencies.prometheus_dir()
    folder, boxed = tmp_path_factory.mktemp("prom"), unique("prom")
    settings = {"ETCDPANEL_METRICS_INTERVAL": str(INTERVAL)}
    with ExitStack() as stack:
        stack.callback(remove_containers, boxed)
        panel = stack.enter_context(contextmanager(driven_panel)(folder, settings))
        panel.succeeded(panel.create("shop", "local", tls=True))
        files = configure(panel, folder / "prometheus")
        prometheus = stack.enter_context(running_prometheus(folder / "prometheus"))
        urls = panel.get("/clusters/shop/")["client_urls"]
        stack.enter_context(ContinuousWriter(urls, files.trust).going_on())
        options = {"size": 1, "options": {"metrics": "extensive"}, **ports(1)}
        panel.succeeded(panel.create(boxed, "docker", **options))
        etcd = stack.enter_context(running_etcd(folder / "etcd", names=[ODD_NAME]))
        run(panel, "/external-clusters/", {"name": "outside", **etcd.body})
        yield SimpleNamespace(
            panel=panel, prometheus=prometheus, files=files, urls=urls, boxed=boxed
        )


def eventually(find_problems):
    """Wait until the function returns nothing."""
    until(lambda: not find_problems(), DEADLINE_SECONDS, find_problems, max_interval=2)


def test_panel_and_discovered_members_are_scraped(site):
    expected = {
        (None, None, None),
        *(("shop", name, "local") for name in MEMBERS),
        (site.boxed, "etcd1", "docker"),
        ("outside", ODD_NAME, None),
    }

    def differences():
        return expected ^ {
            tuple(map(target["labels"].get, ("cluster", "member", "host")))
            if target["health"] == "up"
            else target["lastError"]
            for target in site.prometheus.get("targets")["activeTargets"]
        }

    eventually(differences)
    # The labels of both sources match, or this join would lose members.
    joined = "count by (cluster) (up and on (cluster, member) etcdpanel_member_serving)"
    counts = {"shop": 3, site.boxed: 1, "outside": 1}
    until(lambda: site.prometheus.values(joined, "cluster") == counts, max_interval=2)
    reply = requests.get(
        f"http://127.0.0.1:{site.panel.panel.port}/metrics",
        headers={"Authorization": f"Bearer {site.panel.token}"},
        timeout=120,
    )
    promtool("check", "metrics", given=reply.content)


def test_rules_evaluate_and_use_series_that_etcd_has(site):
    def rules():
        groups = site.prometheus.get("rules")["groups"]
        return [rule for group in groups for rule in group["rules"]]

    used = set(
        re.findall(r"\b(?:etcd|grpc_server)_\w+", str([r["query"] for r in rules()]))
    )
    assert "etcd_server_has_leader" in used
    used.remove("etcd_network_peer_sent_failures_total")  # absent until the first

    eventually(lambda: used - set(site.prometheus.get("label/__name__/values")))
    eventually(lambda: [rule for rule in rules() if rule["health"] != "ok"])


class Comparison:
    """Compares the charts' newest point with Prometheus, until each series has agreed.

    A stalled scrape distorts one point, but a wrong formula distorts all of them.
    """

    def __init__(self, site):
        self.panel, self.prometheus = site.panel, site.prometheus
        self.pending = {(series, name): None for series in Series for name in MEMBERS}
        self.moved_in = None

    def differences(self):
        now = time.time()
        start, seconds = int(now // STEP * STEP), int(now % STEP)
        if seconds > 2 * INTERVAL and self.moved_in != start:
            self.moved_in = start
            self.move_leader()
        elif seconds > 5 * INTERVAL:
            self.compare(start, seconds)
        return self.pending

    def move_leader(self):
        """Cause a leader change within the point, so that its count is not just 0."""
        if any(series == Series.LEADER_CHANGES for series, _ in self.pending):
            members = self.panel.members("shop")
            name = next(one["name"] for one in members if not one["is_leader"])
            path = f"/clusters/shop/members/{name}/move-leader/"
            status, answer = self.panel.ask("POST", path, {})
            if status == 202:  # it is refused during an election
                self.panel.ended(answer["operation"])

    def compare(self, start, seconds):
        chart = self.panel.get("/clusters/shop/metrics/?range=1h")
        assert chart["step"] == STEP
        index = chart["times"].index(start)
        points = {one["name"]: one["series"] for one in chart["members"]}
        for series in {series for series, _ in self.pending}:
            query, tolerance = EQUIVALENTS[series]
            query = query.replace("WINDOW", f"{seconds}s")
            theirs = self.prometheus.values(query, "member", start + seconds)
            for name in points.keys() & theirs.keys():
                pair = points[name][series][index], theirs[name]
                self.record(series, name, pair, tolerance)

    def record(self, series, name, pair, tolerance):
        ours, theirs = pair
        is_telling = ours or (ours == 0 and series in MAY_BE_ZERO)
        if is_telling and math.isclose(ours, theirs, rel_tol=tolerance):
            self.pending.pop((series, name), None)
        elif (series, name) in self.pending:
            self.pending[series, name] = pair


def test_charts_agree_with_prometheus(site):
    eventually(Comparison(site).differences)


def test_every_dashboard_query_returns_data(site, tmp_path):
    run(site.panel, "/clusters/shop/snapshots/")
    newest = site.panel.get("/clusters/shop/snapshots/")["results"][0]
    run(site.panel, f"/snapshots/{newest['id']}/verify/")
    site.panel.ask(
        "POST",
        "/destinations/",
        {"name": "nas", "address": str(tmp_path), "encryption": False},
    )
    path = "/destinations/nas/"
    until(lambda: (row := site.panel.get(path))["copies"] and not row["waiting"])
    run(site.panel, "/clusters/shop/drill/")
    queries = [
        query.replace("$cluster", "shop").replace("$__rate_interval", "2m")
        for query in dashboard_queries()
    ]

    def has_data(query):
        values = site.prometheus.values(query, "member").values()
        return values and all(map(math.isfinite, values))

    eventually(lambda: [query for query in queries if not has_data(query)])
    variable = {"match[]": "etcdpanel_cluster_info"}
    clusters = site.prometheus.get("label/cluster/values", **variable)
    assert set(clusters) == {"shop", "outside", site.boxed}


def is_scraped_after(site, moment):
    query = f"timestamp(up{SHOP}) > {moment} and up == 1"
    return len(site.prometheus.values(query, "member")) == len(MEMBERS)


def test_with_authentication_the_certificate_reads_metrics_but_no_keys(site):
    accept = [*ENABLING_WARNINGS, "certificates_refused"]
    enable_auth(site.panel, "shop", create_users=False, accept=accept)
    enabled_at = time.time()

    until(lambda: is_scraped_after(site, enabled_at), max_interval=1)
    until(
        lambda: (
            "permission denied"
            in etcdctl("3.6", site.urls, site.files, "get", "key-1").stderr
        )
    )


def test_stopped_panel_raises_an_alert_and_members_are_still_scraped(site):
    site.panel.panel.command("stop")
    stopped_at = time.time()

    alert = 'ALERTS{alertname="EtcdpanelDown"}'
    until(lambda: site.prometheus.values(alert, "alertstate"), max_interval=1)
    until(lambda: is_scraped_after(site, stopped_at + 2 * INTERVAL), max_interval=1)
