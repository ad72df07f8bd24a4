"""What an external cluster's /metrics add to a health check, if it serves them."""

import re
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import MappingProxyType
from typing import NamedTuple

from clusters.core.external.member_health import judge_connections
from clusters.core.external.members import ExternalMember
from clusters.core.health.issue import IssueCode
from clusters.core.health.partitions import (
    Link,
    find_unconnected_pairs,
    parse_active_peers,
)
from clusters.core.observed import MemberReport
from clusters.engine.health.results import CheckStart
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.etcd.connection import Connection

# A scrape costs the member about 10 ms of CPU, and a quota changes only at a restart.
QUOTA_SECONDS = 60.0

_QUOTA = re.compile(r"^etcd_server_quota_backend_bytes (\S+)$", re.MULTILINE)


class Scraped(NamedTuple):
    """The quotas by member ID, read at `time`.

    `connected` is the result of `judge_connections`. The `broken_links` are pairs of
    IDs of answering members.
    """

    time: float
    quotas: Mapping[str, int]
    connected: Mapping[str, bool] = MappingProxyType({})
    broken_links: tuple[Link, ...] = ()


def read_if_due(
    etcd: Connection,
    members: Sequence[ExternalMember],
    reports: Mapping[str, MemberReport],
    start: CheckStart,
) -> Scraped:
    """Scrape once a minute, and at each check while a member or a link is down.

    `etcd` addresses members by their endpoint URL.
    """
    urls = {m.id: m.endpoint for m in members if m.endpoint and m.id in reports}
    before = start.previous.get("members", {})
    quotas = {key: facts.get("quota") or 0 for key, facts in before.items()}
    last = start.previous.get("metrics_at", 0.0)
    is_recent = 0 <= start.time - last < QUOTA_SECONDS
    is_useful = len(members) > 1 or not all(reports[key].quota for key in urls)
    is_one_silent = any(m.endpoint and m.id not in reports for m in members)
    was_disconnected = any(
        facts.get("cause") == IssueCode.NOT_REACHABLE and facts.get("why")
        for facts in before.values()
    )
    is_urgent = is_one_silent or was_disconnected or start.previous.get("broken_links")
    if not urls or not (is_urgent or (is_useful and not is_recent)):
        return Scraped(last, quotas)
    ids = {key: int(key, 16) for key in urls}
    with ThreadPoolExecutor(max_workers=len(urls)) as threads:
        found = threads.map(
            lambda key: etcd.scrape(urls[key], PROBE_TIMEOUT, ids[key]).text, urls
        )
        pages = dict(zip(urls, found, strict=True))
    quotas |= {
        key: quota for key, page in pages.items() if (quota := parse_quota(page))
    }
    parsed = {key: parse_active_peers(page) for key, page in pages.items()}
    active = {key: peers for key, peers in parsed.items() if peers is not None}
    # Behind a load balancer, a page that lists its own member came from another one.
    own = {key: peers for key, peers in active.items() if ids[key] not in peers}
    links = find_unconnected_pairs(ids, own)
    return Scraped(start.time, quotas, judge_connections(members, active), links)


def parse_quota(page: str) -> int:
    if match := _QUOTA.search(page):
        with suppress(ValueError, OverflowError):
            return int(float(match[1]))
    return 0
