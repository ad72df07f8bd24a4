"""What an external cluster's /metrics add to a health check, if it serves them."""

import re
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple

from clusters.core.etcd.ids import as_hex
from clusters.core.external.members import ExternalMember
from clusters.core.health.partitions import parse_active_peers
from clusters.core.observed import MemberReport
from clusters.engine.health.results import CheckStart
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.etcd.connection import Connection

# A scrape costs the member about 10 ms of CPU, and a quota changes only at a restart.
QUOTA_SECONDS = 60.0

_QUOTA = re.compile(r"^etcd_server_quota_backend_bytes (\S+)$", re.MULTILINE)


class Scraped(NamedTuple):
    """The quotas by member ID, read at `time`.

    Every answering member reports a connection to the `connected` IDs.
    """

    time: float
    quotas: Mapping[str, int]
    connected: frozenset[str] = frozenset()


def read_if_due(
    etcd: Connection,
    members: Sequence[ExternalMember],
    reports: Mapping[str, MemberReport],
    start: CheckStart,
) -> Scraped:
    """Scrape if a member is silent, or the quotas of etcd before 3.6 are outdated.

    `etcd` addresses members by their endpoint URL.
    """
    urls = {m.id: m.endpoint for m in members if m.endpoint and m.id in reports}
    before = start.previous.get("members", {})
    quotas = {key: facts.get("quota") or 0 for key, facts in before.items()}
    last = start.previous.get("metrics_at", 0.0)
    is_recent = 0 <= start.time - last < QUOTA_SECONDS
    needs_quota = not is_recent and not all(reports[key].quota for key in urls)
    is_one_silent = any(m.endpoint and m.id not in reports for m in members)
    if not urls or not (needs_quota or is_one_silent):
        return Scraped(last, quotas)
    with ThreadPoolExecutor(max_workers=len(urls)) as threads:
        found = threads.map(lambda url: etcd.metrics(url, PROBE_TIMEOUT), urls.values())
        pages = dict(zip(urls, found, strict=True))
    quotas |= {
        key: quota for key, page in pages.items() if (quota := parse_quota(page))
    }
    peers = [p for p in map(parse_active_peers, pages.values()) if p is not None]
    connected = frozenset.intersection(*peers) if peers else frozenset()
    return Scraped(start.time, quotas, frozenset(map(as_hex, connected)))


def parse_quota(page: str) -> int:
    if match := _QUOTA.search(page):
        with suppress(ValueError, OverflowError):
            return int(float(match[1]))
    return 0
