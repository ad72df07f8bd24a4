"""Slow requests are read from the log formats of etcd 3.4 to 3.7, without values."""

import json

import pytest

from clusters.core.analysis.results import RowKind
from clusters.core.analysis.slow_requests import (
    SlowRequest,
    group_slow_requests,
    parse_slow_request,
)
from clusters.core.logs.request import MAX_ENTRY_BYTES

pytestmark = pytest.mark.quick


def stats(content, method="KV/Range", spent="450.5ms", level="warn", remote="[::1]:9"):
    fields = {"time spent": spent, "remote": remote}
    fields |= {"response type": f"/etcdserverpb.{method}", "request content": content}
    return json.dumps({"level": level, "msg": "request stats", **fields})


def slow_apply(request, took="150ms"):
    message = "apply request took too long"
    return json.dumps(
        {"level": "warn", "msg": message, "took": took, "request": request}
    )


@pytest.mark.parametrize(
    ("content", "key", "is_range"),
    [
        ('key:"/a/b" value_size:3 ', b"/a/b", False),
        ('key:"/a/" range_end:"/a0" limit:500 ', b"/a/", True),
        ('key:"/a/"  range_end:"/a0"', b"/a/", True),
        (r'key:"/a/page2\000" range_end:"/a0" ', b"/a/", True),
        ('key:"/a/b" range_end:"/a/x" ', b"/a/", True),
        (r'key:"\000" range_end:"\000" ', b"", True),
        (r'key:"\x00" range_end:"\x00"', b"", True),
        (r'key:"\377\"\\\n\303\251" ', b'\xff"\\\n\xc3\xa9', False),
        (r'key:"\xffé\u0080"', b"\xff\xc3\xa9\xc2\x80", False),
        ('compare:<target:VALUE key:"/k" value:"key:" > success:<>', b"/k", False),
        ('compare:<> success:<request_put:<key:"/k" value_size:1 >>', b"/k", False),
        ("", b"", False),
    ],
)
def test_a_request_gives_its_first_key_or_the_prefix_of_its_range(
    content, key, is_range
):
    found = parse_slow_request(stats(content))
    assert found == SlowRequest("::1", "Range", pytest.approx(0.4505), key, is_range)


def test_fast_requests_of_the_debug_level_and_health_checks_are_left_out():
    assert not parse_slow_request(stats("", spent="912.3µs", level="debug"))
    assert not parse_slow_request(stats("", spent="299ms", level="debug"))
    assert parse_slow_request(stats("", spent="1m2.5s", level="debug")).seconds == 62.5
    assert not parse_slow_request(stats("", method="Maintenance/Status"))
    for other in ('{"msg":"request stats"}', '{"msg":"trace"}', "request stats", "{"):
        assert not parse_slow_request(other)


@pytest.mark.parametrize("cut", range(4))
def test_a_line_that_was_cut_still_gives_its_key(cut):
    content = "compare:<> success:<" + r'request_put:<key:"/k/\377" > ' * 1000
    line = stats(content)[:MAX_ENTRY_BYTES]
    line = line[: line.rindex("\\\\") + cut]
    assert parse_slow_request(line).key == b"/k/\xff"


def test_a_slow_apply_counts_once_although_each_member_logs_it():
    put = 'header:<ID:{} username:"a>key:" > delete_range:<key:"/a" > '
    lines = [slow_apply(put.format(1), took) for took in ("2s", "1s")]
    lines += [slow_apply(put.format(2)), *[slow_apply('key:"/a" ')] * 2]
    (row,) = group_slow_requests(map(parse_slow_request, lines))
    assert (row.client, row.prefix, row.count, row.slowest_seconds) == ("", "/a", 4, 2)
    assert row.methods == ("DeleteRange", "Range")


def test_requests_are_grouped_by_client_and_prefix():
    pods = 'key:"/registry/pods/" range_end:"/registry/pods0" '
    lines = [stats(pods, remote=f"10.0.0.1:{port}") for port in range(40)]
    lines += [
        stats(f'key:"/jobs/{n}" ', "KV/Put", f"{n}s", remote="10.0.0.2:1")
        for n in range(1, 31)
    ]
    lines += [stats("", "Lease/LeaseGrant", remote="10.0.0.2:1")] * 2
    lines += [stats(r'key:"\000" range_end:"\000" ', remote="10.0.0.2:1")]
    rows = group_slow_requests(map(parse_slow_request, lines))
    assert [(r.client, r.kind, r.prefix, r.count, *r.methods) for r in rows] == [
        ("10.0.0.1", RowKind.PREFIX, "/registry/pods/", 40, "Range"),
        ("10.0.0.2", RowKind.PREFIX, "/jobs/", 30, "Put"),
        ("10.0.0.2", RowKind.OTHER_KEYS, "", 2, "LeaseGrant"),
        ("10.0.0.2", RowKind.PREFIX, "", 1, "Range"),
    ]
    assert (rows[0].resource, rows[1].slowest_seconds) == ("pods", 30)


@pytest.mark.parametrize("line", [stats, slow_apply])
@pytest.mark.parametrize(
    ("content", "is_own"),
    [
        ('key:"health" count_only:true ', True),
        ('key:"health"  revision:7  count_only:true', True),
        ('key:"health" serializable:true count_only:true ', True),
        (r'key:"\000" count_only:true ', True),
        ('key:"health" value_size:3 ', False),
        ('key:"health" range_end:"healti" count_only:true ', False),
    ],
)
def test_the_reads_of_the_panels_checks_are_left_out(line, content, is_own):
    assert (parse_slow_request(line(content)) is None) == is_own
