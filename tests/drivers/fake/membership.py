"""Membership and maintenance calls of a fake cluster."""

import secrets
from typing import Any

from clusters.core.etcd.ids import member_id
from clusters.core.etcd.topology import quorum
from tests.drivers.fake.discovery import DiscoveryLayer
from tests.drivers.fake.members import (
    dump_snapshot,
    fatal,
    leader_of,
    list_members,
    parse_flags,
    peers_of,
)
from tests.drivers.fake.objects import Data, FakeEngineError, Instance

REMOVED = "the member has been permanently removed from the cluster"
NO_CLUSTER_INFO = "could not retrieve cluster information from the given URLs"


class MembershipLayer(DiscoveryLayer):
    """etcd's membership calls, and the first start of a joining member."""

    def member_list(self, endpoint: str) -> list[dict[str, Any]]:
        return list_members(self._asked(endpoint), self.volumes)

    def member_add(self, url: str, endpoint: str) -> None:
        data = self._asked(endpoint)
        if [url] in data.initial.values():
            raise FakeEngineError("members_changing", "Peer URLs already exists")
        if data.learners:
            message = "too many learner members in cluster"
            raise FakeEngineError("members_changing", message)
        if len(self._voting(data)) < len(data.initial):
            raise FakeEngineError("members_unavailable", "unhealthy cluster")
        new = member_id([url], secrets.token_hex(8))
        # As in etcd, the leader stays, although the new member may have a lower ID.
        leader = leader_of(data, self._voting(data))
        for one in self._all_data(data):
            one.leader = leader
            one.initial[f"{new:x}"] = [url]
            one.ids[f"{new:x}"] = new
            one.learners.add(new)

    def member_remove(self, identity: int, endpoint: str) -> None:
        data = self._asked(endpoint)
        name = _name(data, identity)
        for one in self._all_data(data):
            del one.initial[name], one.ids[name]
            one.learners.discard(identity)
            one.removed = (*one.removed, identity)
        for instance, one in self.running():
            if one.member_id == identity:
                self.end(instance, [fatal(REMOVED)], 0)

    def member_promote(self, identity: int, endpoint: str) -> None:
        data = self._asked(endpoint)
        _name(data, identity)
        if identity not in data.learners:
            message = "can only promote a learner member"
            raise FakeEngineError("members_changing", message)
        if identity not in {one.member_id for _, one in self.running()}:
            message = "can only promote a learner member which is in sync with leader"
            raise FakeEngineError("members_changing", message)
        for one in self._all_data(data):
            one.learners.discard(identity)

    def member_update(self, identity: int, url: str, endpoint: str) -> None:
        data = self._asked(endpoint)
        _name(data, identity)  # raises if there is no such member
        for one in self._all_data(data):
            # After DNS SRV discovery, each member has its own names for the others.
            for name in (name for name, known in one.ids.items() if known == identity):
                one.initial[name] = [url]

    def move_leader(self, identity: int, endpoint: str) -> None:
        data = self._asked(endpoint)
        if identity not in {one.member_id for _, one in self.running()}:
            raise FakeEngineError("members_unavailable", "request timed out")
        for one in self._all_data(data):
            one.leader = identity

    def member_compact(self, revision: int, endpoint: str) -> None:
        data = self._asked(endpoint)
        if revision <= data.compacted:
            message = "required revision has been compacted"
            raise FakeEngineError("compacted", message)
        for one in self._all_data(data):
            one.compacted = revision

    def member_defragment(self, endpoint: str) -> None:
        self._asked(endpoint).db_size = 0

    def member_hash(self, revision: int, endpoint: str) -> dict[str, int]:
        data = self._known(endpoint)
        known = data.other_hash or revision
        return {"hash_kv": known, "compact_revision": data.compacted}

    def member_keys(self, revision: int, endpoint: str) -> int:
        latest = self._known(endpoint).revision
        return (revision or latest) - 1

    def member_copy(self, endpoint: str) -> str:
        return dump_snapshot(self._known(endpoint))

    def member_login(self, user: str, password: str, endpoint: str) -> None:
        users = self._asked(endpoint).users
        if not users:
            raise FakeEngineError("login_not_wanted", "authentication is not enabled")
        if users.get(user) != password:
            raise FakeEngineError("login_refused", "invalid user ID or password")

    def member_auth(self, endpoint: str) -> list[dict[str, Any]]:
        data = self._asked(endpoint)
        return [data.auth, data.users]

    def member_set_auth(self, auth: dict, users: dict, endpoint: str) -> None:
        for one in self._all_data(self._asked(endpoint)):
            one.auth, one.users = auth, users

    def member_alarms(self, endpoint: str) -> list[int]:
        return self._asked(endpoint).alarmed

    def member_test_write(self, endpoint: str) -> None:
        if self._asked(endpoint).alarmed:
            raise FakeEngineError("maintenance_refused", "database space exceeded")

    def disarm(self, identity: int, endpoint: str) -> None:
        for one in self._all_data(self._asked(endpoint)):
            one.alarmed = [known for known in one.alarmed if known != identity]

    def join(self, instance: Instance) -> str | None:
        """Initialize the data of an added member, or return etcd's error message."""
        given = parse_flags(instance.flags)
        urls = given["initial-advertise-peer-urls"].split(",")
        initial_cluster = given["initial-cluster"].split(",")
        if initial_cluster == [f"{instance.member}={urls[0]}"]:
            return NO_CLUSTER_INFO
        for other, data in self.running():
            is_reached = other.network == instance.network and data.formed
            if not is_reached or urls not in data.initial.values():
                continue
            if len(initial_cluster) != len(data.initial):
                return "member count is unequal"
            name = next(n for n, known in data.initial.items() if known == urls)
            identity = data.ids[name]
            for one in self._all_data(data):
                one.initial[given["name"]] = one.initial.pop(name)
                one.ids[given["name"]] = one.ids.pop(name)
            self.volumes[instance.volume].data = Data(
                member_id=identity,
                cluster_id=data.cluster_id,
                name=given["name"],
                initial=dict(data.initial),
                ids=dict(data.ids),
                learners=set(data.learners),
                client_urls=given["advertise-client-urls"].split(","),
                formed=True,
                leader=data.leader,
                revision=data.revision,
                users=data.users,
                auth=data.auth,
            )
            return None
        return NO_CLUSTER_INFO

    def running(self) -> list[tuple[Instance, Data]]:
        """Return the running members that have data."""
        raise NotImplementedError

    def at(self, endpoint: str) -> Instance | None:
        raise NotImplementedError

    def _asked(self, endpoint: str) -> Data:
        """Return the data of the member at the endpoint; it must be a voter with
        quorum.
        """
        instance = self.at(endpoint)
        data = instance and self.volumes[instance.volume].data
        if data is None or data.member_id in data.learners:
            raise FakeEngineError(
                "members_unavailable", "rpc not supported for learner"
            )
        voters = len(data.initial) - len(data.learners)
        if len(self._voting(data)) < quorum(voters):
            raise FakeEngineError("members_unavailable", "request timed out")
        return data

    def _known(self, endpoint: str) -> Data:
        """Return the data of a running member. No quorum is required."""
        instance = self.at(endpoint)
        data = instance and self.volumes[instance.volume].data
        if data is None:
            raise FakeEngineError("member_down", "connection refused")
        return data

    def _voting(self, data: Data) -> list[tuple[Instance, Data]]:
        mine = next(i for i, one in self.running() if one is data)
        return peers_of(mine, data, self.running())

    def _all_data(self, data: Data) -> list[Data]:
        """Return the data of all members of the cluster, including stopped ones."""
        stored = [v.data for v in self.volumes.values() if v.data is not None]
        return [one for one in stored if one.cluster_id == data.cluster_id]


def _name(data: Data, identity: int) -> str:
    found = [name for name, known in data.ids.items() if known == identity]
    if not found:
        raise FakeEngineError("members_changing", "member not found")
    return found[0]
