"""How the members' responses decide whether a cluster has v2 keys."""

import json
from dataclasses import replace

import pytest

from clusters.core.etcd.v2_keys import V2Usage
from clusters.core.external.survey import build_survey
from clusters.etcd.external import v2_keys
from clusters.etcd.http import PlainResponse
from clusters.etcd.metrics_page import MetricsPage
from tests.engine.external.surveys import answers_of

pytestmark = pytest.mark.quick


def response(status, body, term="2"):
    text = body if isinstance(body, str) else json.dumps(body)
    headers = {"X-Raft-Term": term}
    return PlainResponse(status=status, headers=headers, body=text.encode())


KEYS = response(200, {"node": {"dir": True, "nodes": [{"key": "/service"}]}})
EMPTY = response(200, {"node": {"dir": True}})
OFF = response(404, "404 page not found")
LOCKED = response(401, {"errorCode": 110})
READS = 'etcd_http_received_total{method="GET"} 9\n'
WRITES = f"""{READS}etcd_http_received_total{{method="PUT"}} 1.5e+06
etcd_http_received_total{{method="DELETE"}} 2
etcd_http_received_total{{method="POST"}} NaN
"""


@pytest.fixture
def read(monkeypatch):
    """Read a cluster of two; `roots` are the responses of those with an endpoint."""

    def run(roots, page="", **changes):
        answers = [
            replace(answer, report=replace(answer.report, **changes))
            for answer in answers_of(("a", "b"), serving=len(roots))
        ]
        by_url = dict(zip((answer.url for answer in answers), roots, strict=True))

        def get(url, *_, **__):
            if by_url[url] is None:
                raise TimeoutError
            return by_url[url]

        monkeypatch.setattr(v2_keys, "client_arguments", lambda url: (url, None, None))
        monkeypatch.setattr(v2_keys, "http_get", get)
        monkeypatch.setattr(v2_keys, "read_metrics", lambda *_: MetricsPage(page))
        return v2_keys.read_v2_usage({u: u for u in by_url}, build_survey(answers), 1)

    return run


@pytest.mark.parametrize(
    ("roots", "page", "expected"),
    [
        ([KEYS], "", V2Usage(is_found=True)),
        ([KEYS, KEYS], WRITES, V2Usage(is_found=True, writes=3_000_004)),
        ([OFF, KEYS], READS, V2Usage(is_found=True)),
        ([EMPTY, KEYS], "", V2Usage(is_found=True)),
        ([EMPTY, None], WRITES, V2Usage()),
        ([OFF, OFF], "", V2Usage()),
        ([LOCKED], WRITES, V2Usage(is_found=True, writes=1_500_002)),
        ([LOCKED, LOCKED], READS, None),
        ([OFF], "", None),
        ([OFF, None], "", None),
        ([response(200, "<html>"), response(200, {"node": 1})], "", None),
        ([], "", None),
    ],
)
def test_keys_decide_and_counters_only_if_they_are_locked(read, roots, page, expected):
    assert read(roots, page) == expected


def test_a_cluster_with_etcd_3_6_needs_no_response(read):
    assert read([None], version="3.6.17") == V2Usage()


def test_a_grpc_proxy_does_not_speak_for_the_members(read):
    proxy = replace(answers_of()[0].report.members[0], id=0)
    assert read([OFF], member_id=0, members=(proxy,)) is None
