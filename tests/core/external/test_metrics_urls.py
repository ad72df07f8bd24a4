"""Metrics URLs as entered, and what a change may do with them. Nothing is dialed."""

from dataclasses import replace

import pytest

from clusters.core.errors import SpecError
from clusters.core.external.metrics_urls import format_metrics_urls, parse_metrics_urls
from clusters.core.external.request import ConnectionChange
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.validation import change_settings, needs_admin

pytestmark = pytest.mark.quick

A, B = "https://a:2379", "https://b:2379"
BOTH = {A: "http://a:2381", B: "http://b:2381"}
STORED = ConnectionSettings(endpoints=(A, B), metrics_urls=BOTH)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (" ", {}),
        ("b:2381\r\n'HTTP://A:2381/metrics/'", BOTH),
        ("- --listen-metrics-urls=http://b:2381,a", BOTH),
        (f"a= {B}=b", {B: BOTH[B]}),
        ("b:2379 = https://[::1]:9/metrics", {B: "https://[::1]:9"}),
        ("http://metrics,:9", {A: "http://metrics:2381", B: "http://127.0.0.1:9"}),
    ],
)
def test_each_url_finds_its_endpoint(text, expected):
    assert parse_metrics_urls([text], (A, B)) == expected
    assert parse_metrics_urls(format_metrics_urls(expected), (A, B)) == expected


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("http://a:2381/health", "without a path"),
        ("http://a:2381/metrics?token=planted", "without a path"),
        ("http://me:planted@a:2381", "password"),
        ("ftp://a", "http://"),
        ("a:0", "port"),
        ("a=http://169.254.1.1", "169.254.1.1"),
        ("a=http://[fe80::1]", "fe80::1"),
        ("a=http://0.0.0.0:2381", "0.0.0.0"),
        ("c", f"{A}=http://c:2381"),
        ("c=a", "not among the endpoints"),
        (":2381 :2381", "several endpoints"),
        ("a:1 a:2", "only one"),
        ("a " * 21, "at most 20"),
    ],
)
def test_a_bad_url_is_refused_at_its_field(text, reason):
    with pytest.raises(SpecError) as raised:
        parse_metrics_urls([text], (A, B))
    (problem,) = raised.value.problems
    assert (problem.field, problem.code) == ("metrics_urls", "metrics_url_invalid")
    assert reason in str(problem.text)
    assert "planted" not in str(problem.text)


@pytest.mark.parametrize(
    ("given", "expected", "is_for_admins"),
    [
        ({"server_name": "etcd"}, BOTH, False),
        ({"metrics_urls": ("b", "a")}, BOTH, False),
        ({"endpoints": (B, "c")}, {B: BOTH[B]}, True),
        ({"metrics_urls": ("a:9",)}, {A: "http://a:9"}, True),
        ({"metrics_urls": ("",)}, {}, True),
    ],
)
def test_a_change_keeps_omitted_urls_and_respects_a_tunnel(
    given, expected, is_for_admins
):
    change = ConnectionChange(**given)
    assert change_settings(STORED, change).metrics_urls == expected
    assert not needs_admin(STORED, change)
    assert needs_admin(replace(STORED, via="m1"), change) == is_for_admins
