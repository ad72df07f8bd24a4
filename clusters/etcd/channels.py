"""A bounded pool of open gRPC channels, for probes that repeat.

Opening a channel costs several times more CPU than a probe. Channels do not survive a
fork, so only a process that never forks may keep a pool.
"""

import threading
import time
from typing import Any, NamedTuple

from clusters.core.etcd.access import Trust
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.observed import MemberReport
from clusters.etcd.status import confirm_by_read, probe_client

CONNECTION_LOST = "connection lost"
IDLE_SECONDS = 120.0
# Estimating the bandwidth costs a ping after each probe; only large responses gain.
_NO_BDP = ("grpc.http2.bdp_probe", 0)

_Key = tuple[str, Trust | None]


class _Entry(NamedTuple):
    client: Any
    used_at: float


class ChannelPool:
    """Keeps the channels of up to `limit` members that served their last probe.

    A full pool admits no more: members are probed in a cycle, so evicting the least
    recently used channel would close each one just before it is needed.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._lock = threading.Lock()
        self._open: dict[_Key, _Entry] = {}

    def __len__(self) -> int:
        return len(self._open)

    def probe(  # noqa: PLR0913 (keywords with defaults)
        self,
        address: str,
        timeout: float,
        login: EtcdLogin | None,
        trust: Trust | None,
        previous: MemberReport | None = None,
        *,
        redials: bool = False,
        expected: MemberReport | None = None,
    ) -> MemberReport:
        """Probe the member at HOST:PORT; never raise.

        If its connection was closed since the last probe, as by a restart, the member
        is reported unreachable once, with the error `CONNECTION_LOST`. A probe that
        `redials` replaces the connection, and tries even a password that was rejected.
        On an open channel, one read confirms an `expected` report, or the probe fails.
        """
        from clusters.etcd.auth import AuthInterceptor
        from clusters.etcd.compat import ProbeClient, grpc, is_connected, open_channel

        with self._lock:
            entry = self._open.pop((address, trust), None)
        if entry and redials:
            entry.client.channel.close()
            entry = None
        client = (
            entry.client
            if entry
            else ProbeClient(open_channel(address, trust, _NO_BDP))
        )
        caller = client
        if login:  # the interceptor records whether this probe needed the credentials
            interceptor = AuthInterceptor(client.channel, address, login)
            interceptor.backs_off = not redials
            channel = grpc.intercept_channel(client.channel, interceptor)
            caller = ProbeClient(channel, interceptor)
        if entry and not is_connected(client.channel):
            report = MemberReport(
                endpoint=address, reachable=False, error=CONNECTION_LOST
            )
        elif entry and expected:
            report = confirm_by_read(caller, expected, timeout)
        else:
            report = probe_client(caller, address, timeout, trust, previous)
        if not (report.serves and self._admit((address, trust), client)):
            client.channel.close()
        return report

    def take(self, address: str, trust: Trust | None) -> Any | None:
        """Remove and return the channel to HOST:PORT, if one is still connected."""
        from clusters.etcd.compat import is_connected

        with self._lock:
            entry = self._open.pop((address, trust), None)
        if entry and not is_connected(entry.client.channel):
            entry.client.channel.close()
            return None
        return entry.client.channel if entry else None

    def keep(self, address: str, trust: Trust | None, channel: Any) -> None:
        """Keep a channel open, or close it if the pool is full."""
        from clusters.etcd.compat import ProbeClient

        if not self._admit((address, trust), ProbeClient(channel)):
            channel.close()

    def close_idle(self, seconds: float = IDLE_SECONDS) -> None:
        """Close the channels that were not used lately, such as of deleted clusters."""
        oldest = time.monotonic() - seconds
        with self._lock:
            keys = [key for key, entry in self._open.items() if entry.used_at <= oldest]
            idle = [self._open.pop(key) for key in keys]
        for entry in idle:
            entry.client.channel.close()

    def _admit(self, key: _Key, client: Any) -> bool:
        with self._lock:
            if key in self._open or len(self._open) >= self._limit:
                return False
            self._open[key] = _Entry(client, time.monotonic())
            return True
