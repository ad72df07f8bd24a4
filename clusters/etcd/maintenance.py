"""etcd maintenance calls: compaction, defragmentation, alarms and downgrades."""

import json
from typing import Any, Protocol

from clusters.core.errors import BackendError, Unavailable
from clusters.core.health.write_blockers import Alarm
from clusters.core.observed import MemberVersions
from clusters.core.text import quote, say
from clusters.etcd.auth_errors import (
    CREDENTIALS_REJECTED,
    CREDENTIALS_REQUIRED,
    translate_auth_error,
)
from clusters.etcd.http import http_get
from clusters.etcd.member_client import MemberClient
from clusters.etcd.membership import CALL_SECONDS

# A large database takes minutes, but only that member is blocked.
DEFRAGMENT_SECONDS = 900.0
_DOWNGRADE_SECONDS = 10.0
# Errors that mean the request is already done or in progress.
_ALREADY_DONE_MESSAGES = (
    *("has been compacted", "downgrade job in progress"),
    "no inflight downgrade job",
)
# The client library lacks `downgradeInfo` of Status, whose first field is `enabled`.
_DOWNGRADE_FIELD, _IS_ENABLED = 13, b"\x08\x01"
_UNDECIDED_VERSION = "not_decided"
_RETRYABLE_CODES = {"UNAVAILABLE", "DEADLINE_EXCEEDED"}


class Maintenance(Protocol):
    """Maintenance calls for one member. Each raises BackendError if rejected."""

    def compact(self, revision: int) -> None:
        """Compact the whole cluster's history; succeeds if it is already compacted."""
        ...

    def defragment(self) -> None:
        """Defragment this member only; its reads and writes block meanwhile."""
        ...

    def alarms(self) -> frozenset[Alarm]:
        """Return all active alarms, including those of removed members."""
        ...

    def disarm(self, alarm: Alarm) -> None:
        """Disarm an alarm; succeeds if it is not active."""
        ...

    def test_write(self) -> None:
        """Commit a write that changes neither keys nor the revision."""
        ...

    def releases(self) -> MemberVersions: ...

    def downgrade(self, minor_version: str) -> None:
        """Make all members write data that an older minor version (3.5) can read."""
        ...

    def cancel_downgrade(self) -> None:
        """Cancel a downgrade, if there is one. Unavailable means: call this again."""
        ...


class EtcdMaintenance(MemberClient):
    """Maintenance calls over gRPC to the member at HOST:PORT."""

    def compact(self, revision: int) -> None:
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.CompactionRequest(revision=revision, physical=True)
        self._call("kvstub", "Compact", request, DEFRAGMENT_SECONDS)

    def defragment(self) -> None:
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.DefragmentRequest()
        self._call("maintenancestub", "Defragment", request, DEFRAGMENT_SECONDS)

    def alarms(self) -> frozenset[Alarm]:
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.AlarmRequest(action=etcdrpc.AlarmRequest.GET)
        response = self._call_with_anonymous_fallback(
            "maintenancestub", "Alarm", request
        )
        return frozenset(
            Alarm(etcdrpc.AlarmType.Name(a.alarm), a.memberID) for a in response.alarms
        )

    def disarm(self, alarm: Alarm) -> None:
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.AlarmRequest(
            action=etcdrpc.AlarmRequest.DEACTIVATE,
            memberID=alarm.member_id,
            alarm=etcdrpc.AlarmType.Value(alarm.kind),
        )
        self._call_with_anonymous_fallback("maintenancestub", "Alarm", request)

    def test_write(self) -> None:
        """Grant a lease, which alarms and the quota block like a put but which
        expires.
        """
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.LeaseGrantRequest(TTL=1)
        self._call_with_anonymous_fallback("leasestub", "LeaseGrant", request)

    def releases(self) -> MemberVersions:
        try:
            versions = json.loads(
                http_get(
                    f"{self._host}:{self._port}", "/version", CALL_SECONDS, self._trust
                ).body
            )
        except (OSError, ValueError) as error:
            message = say("{name} does not answer.", name=f"{self._host}:{self._port}")
            raise Unavailable(message, code="member_down") from error
        return MemberVersions(
            server=str(versions.get("etcdserver", "")),
            cluster=str(versions.get("etcdcluster", "")),
            storage=str(versions.get("storage", "")),
        )

    def downgrade(self, minor_version: str) -> None:
        self._downgrade("ENABLE", minor_version)

    def cancel_downgrade(self) -> None:
        # Until the leader has set the cluster version, this call crashes 3.6 and 3.7.
        if self.releases().cluster == _UNDECIDED_VERSION:
            text = say("The members have not agreed on the cluster version yet.")
            raise Unavailable(text, code="maintenance_unavailable")
        self._downgrade("CANCEL", "")
        # 3.6 and 3.7 only log a cancellation that fails, as during an election.
        if self._is_downgrading():
            text = say("etcd has not canceled the downgrade yet.")
            raise Unavailable(text, code="maintenance_unavailable")

    def _is_downgrading(self) -> bool:
        """Read Status, which has this from 3.6 on."""
        from google.protobuf.unknown_fields import UnknownFieldSet

        from clusters.etcd.compat import etcdrpc

        self.alarms()  # goes through Raft, so that the member's own state is current
        request = etcdrpc.StatusRequest()
        status = self._call("maintenancestub", "Status", request, CALL_SECONDS)
        return any(
            one.field_number == _DOWNGRADE_FIELD and one.data.startswith(_IS_ENABLED)
            for one in UnknownFieldSet(status)
        )

    def _downgrade(self, action: str, minor_version: str) -> None:
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.DowngradeRequest(
            action=etcdrpc.DowngradeRequest.DowngradeAction.Value(action),
            version=minor_version,
        )
        self._call("maintenancestub", "Downgrade", request, _DOWNGRADE_SECONDS)

    def _call_with_anonymous_fallback(self, stub: str, name: str, request: Any) -> Any:
        """Repeat the call without credentials if etcd rejects the stored ones.

        A restore brings back the passwords of its snapshot, and older releases need no
        user for alarms and leases.
        """
        try:
            return self._call(stub, name, request, CALL_SECONDS)
        except BackendError as error:
            if error.code != CREDENTIALS_REJECTED:
                raise
            rejected = error
        anonymous = EtcdMaintenance(f"{self._host}:{self._port}", trust=self._trust)
        try:
            return anonymous._call(stub, name, request, CALL_SECONDS)
        except BackendError as error:
            if error.code == CREDENTIALS_REQUIRED:
                raise rejected from error
            raise

    def _open(self, seconds: float) -> Any:
        from clusters.etcd.auth import open_member

        return open_member(self._host, self._port, seconds, self._login, self._trust)

    def _call(self, stub: str, name: str, request: Any, seconds: float) -> Any:
        from clusters.etcd.compat import grpc

        client = self._open(seconds)
        try:
            return getattr(getattr(client, stub), name)(request, timeout=seconds)
        except grpc.RpcError as error:
            message = str(error.details() or error.code().name)
            if any(known in message for known in _ALREADY_DONE_MESSAGES):
                return None
            if auth_error := translate_auth_error(message, self._login):
                raise auth_error from error
            text = say("etcd refused: {why}", why=quote(message))
            if error.code().name in _RETRYABLE_CODES:
                raise Unavailable(text, code="maintenance_unavailable") from error
            raise BackendError(text, code="maintenance_refused") from error
        finally:
            client.close()
