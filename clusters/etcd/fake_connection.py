"""A connection to the fake members of a memory host, for tests."""

import hashlib
from collections.abc import Callable, Generator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.etcd.access import MemberAccess, Trust
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.health.write_blockers import NOSPACE, Alarm
from clusters.core.members.stalled_join import JoinState
from clusters.core.observed import ListedMember, MemberReport, MemberVersions
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED
from clusters.etcd.auth_store import AuthStore
from clusters.etcd.connection import Connection, Port
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.etcd.fake_client import call_fake
from clusters.etcd.maintenance import Maintenance
from clusters.etcd.membership import Membership
from clusters.etcd.snapshots import KeyspaceHash, Snapshots


class FakeConnection(Connection):
    """Sends each call to the fake server at `socket_of(member)`."""

    def __init__(
        self, access: Callable[[str], MemberAccess], socket_of: Callable[[str], str]
    ) -> None:
        super().__init__(access)
        self._socket_of = socket_of

    def probe(self, member: str, timeout: float) -> MemberReport:
        access = self.access(member)
        address, login = access.client.address, access.credentials.login
        trust = access.credentials.trust or Trust(roots="")
        tls = [trust.roots, trust.cert] if access.client.scheme == "https" else None
        try:
            report = _report(
                call_fake(self._socket_of(member), "probe", address, timeout, tls)
            )
        except BackendError as error:
            return MemberReport(
                endpoint=address, reachable=False, error=str(error.text)
            )
        if report.wants_login and tls:  # the panel's certificate names the root user
            return replace(report, is_authenticated=True)
        if not report.wants_login or login is None:
            return report
        try:
            self.try_login(member, login)
        except BackendError as error:
            return replace(report, is_login_refused=error.code == CREDENTIALS_REJECTED)
        return replace(report, is_authenticated=True)

    def probe_proxy(self, member: str, timeout: float) -> bool | None:
        socket_path, address = self._target(member)
        try:
            is_proxy: bool | None = call_fake(
                socket_path, "probe_proxy", address, timeout
            )
        except BackendError:
            return None
        return is_proxy

    def await_peer_answer(self, member: str, seconds: float) -> bool:  # noqa: ARG002
        """Return False only for a frozen member: there is no peer traffic."""
        socket_path, address = self._target(member)
        try:
            return bool(call_fake(socket_path, "peer_answers", address))
        except BackendError:
            return True

    def probe_join(self, member: str, member_id: int) -> JoinState:  # noqa: ARG002
        socket_path, address = self._target(member)
        try:
            return JoinState[call_fake(socket_path, "join_state", address)]
        except BackendError:
            return JoinState.PENDING

    def served_certificate(self, member: str, port: Port, seconds: float) -> str:  # noqa: ARG002
        socket_path, address = self._target(member)
        try:
            return str(call_fake(socket_path, "served_certificate", address, port))
        except BackendError:
            return ""

    def metrics(self, member: str, seconds: float) -> str:  # noqa: ARG002
        """Return a page without values: fake members have no metrics."""
        return "# no metrics\n"

    def try_login(self, member: str, login: EtcdLogin) -> None:
        socket_path, address = self._target(member)
        call_fake(socket_path, "member_login", login.user, login.password, address)

    def auth_store(self, member: str) -> AuthStore:
        return FakeAuthStore(*self._target(member))

    def membership(self, member: str) -> Membership:
        return FakeMembership(*self._target(member))

    def maintenance(self, member: str) -> Maintenance:
        return FakeMaintenance(*self._target(member))

    def snapshots(self, member: str) -> Snapshots:
        return FakeSnapshots(*self._target(member))

    def _target(self, member: str) -> tuple[str, str]:
        return self._socket_of(member), self.access(member).client.address


class FakeMembership:
    """The member list of a fake cluster."""

    def __init__(self, socket_path: str, endpoint: str) -> None:
        self._socket_path = socket_path
        self._endpoint = endpoint

    def listed(self) -> tuple[ListedMember, ...]:
        return tuple(map(_listed, self._call("member_list")))

    def remove(self, member_id: int) -> None:
        self._call("member_remove", member_id)

    def add_learner(self, peer_url: str) -> None:
        self._call("member_add", peer_url)

    def promote(self, member_id: int) -> None:
        self._call("member_promote", member_id)

    def update_peer_url(self, member_id: int, peer_url: str) -> None:
        self._call("member_update", member_id, peer_url)

    def move_leader(self, member_id: int) -> None:
        self._call("move_leader", member_id)

    def alarmed(self) -> frozenset[int]:
        return frozenset(self._call("member_alarms"))

    def disarm(self, member_id: int) -> None:
        self._call("disarm", member_id)

    def _call(self, method: str, *args: Any) -> Any:
        return call_fake(self._socket_path, method, *args, self._endpoint)


class FakeMaintenance:
    """Maintenance calls for a fake member."""

    def __init__(self, socket_path: str, endpoint: str) -> None:
        self._socket_path = socket_path
        self._endpoint = endpoint

    def compact(self, revision: int) -> None:
        try:
            self._call("member_compact", revision)
        except BackendError as error:
            if error.code != "compacted":
                raise

    def defragment(self) -> None:
        self._call("member_defragment")

    def alarms(self) -> frozenset[Alarm]:
        return frozenset(Alarm(NOSPACE, i) for i in self._call("member_alarms"))

    def disarm(self, alarm: Alarm) -> None:
        self._call("disarm", alarm.member_id)

    def test_write(self) -> None:
        self._call("member_test_write")

    def releases(self) -> MemberVersions:
        return MemberVersions(**self._call("member_releases"))

    def downgrade(self, minor_version: str) -> None:
        self._call("member_downgrade", minor_version)

    def cancel_downgrade(self) -> None:
        self._call("member_downgrade", "")

    def _call(self, method: str, *args: Any) -> Any:
        return call_fake(self._socket_path, method, *args, self._endpoint)


class FakeSnapshots:
    """Snapshot calls for a fake member, whose database is small."""

    def __init__(self, socket_path: str, endpoint: str) -> None:
        self._socket_path = socket_path
        self._endpoint = endpoint

    def hashed(self, revision: int, **_: bool) -> KeyspaceHash:
        return KeyspaceHash(
            **call_fake(self._socket_path, "member_hash", revision, self._endpoint)
        )

    def keys(self, revision: int) -> int:
        return int(
            call_fake(self._socket_path, "member_keys", revision, self._endpoint)
        )

    def copy(self, stop: Callable[[], bool]) -> Generator[bytes]:  # noqa: ARG002 (it is quick)
        whole = bytes.fromhex(
            call_fake(self._socket_path, "member_copy", self._endpoint)
        )
        yield whole
        yield hashlib.sha256(whole).digest()


def _report(response: Mapping[str, Any]) -> MemberReport:
    members = tuple(map(_listed, response.get("members", ())))
    alarms = tuple(response.get("alarms", ()))
    return MemberReport(**{**response, "members": members, "alarms": alarms})


def _listed(member: Mapping[str, Any]) -> ListedMember:
    urls = {name: tuple(member[name]) for name in ("peer_urls", "client_urls")}
    return ListedMember(**{**member, **urls})
