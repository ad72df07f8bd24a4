"""The clients of managed members, on connections that were verified first."""

from collections.abc import Callable
from typing import Any

from clusters.core.etcd.access import MemberAccess
from clusters.core.external.endpoint_errors import needs_member_error
from clusters.etcd.connection import client_arguments
from clusters.etcd.maintenance import EtcdMaintenance
from clusters.etcd.membership import CALL_SECONDS, EtcdMembership
from clusters.etcd.snapshots import EtcdSnapshots


class _Verified:
    """Makes a client get each connection from `connect` instead of dialing."""

    def __init__(self, access: MemberAccess, connect: Callable[[], Any]) -> None:
        super().__init__(*client_arguments(access))  # type: ignore[call-arg]  # a mixin
        self._url, self._connect = access.client.url, connect

    def _open(self, seconds: float) -> Any:  # noqa: ARG002 (each call has a timeout)
        return self._connect()


class VerifiedSnapshots(_Verified, EtcdSnapshots):
    """Snapshot calls to an external member."""

    def _open(self, seconds: float) -> Any:
        from clusters.etcd.external.verification import log_in_as_root

        client = super()._open(seconds)
        log_in_as_root(client)
        return client


class VerifiedMembership(_Verified, EtcdMembership):
    """Membership calls to an external member."""


class VerifiedMaintenance(_Verified, EtcdMaintenance):
    """Maintenance calls to an external member, never without the given credentials."""

    def _call_with_anonymous_fallback(self, stub: str, name: str, request: Any) -> Any:
        return self._call(stub, name, request, CALL_SECONDS)


class ProxyMaintenance(VerifiedMaintenance):
    """Maintenance through a gRPC proxy, which chooses the member for each call."""

    def defragment(self) -> None:
        raise needs_member_error(self._url)
