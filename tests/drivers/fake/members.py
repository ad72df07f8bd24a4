"""Simulated etcd members: IDs, quorum and status reports."""

import hashlib
import json
from typing import Any

from clusters.core.etcd.ids import cluster_id, member_id
from clusters.core.etcd.topology import quorum
from tests.drivers.fake.objects import Data, FakeEngineError, Instance, Volume

DB_SIZE = 20480


def parse_flags(flags: list[str]) -> dict[str, str]:
    return dict(flag.removeprefix("--").partition("=")[::2] for flag in flags)


def bootstrap(flags: list[str]) -> Data | str:
    """Return the data of a first start, or etcd's error message."""
    given = parse_flags(flags)
    name, initial = given.get("name", "default"), {}
    for entry in given.get("initial-cluster", "").split(","):
        peer, _, url = entry.partition("=")
        initial.setdefault(peer, []).append(url)
    if name not in initial:
        return (
            f'couldn\'t find local name "{name}" in the initial cluster configuration'
        )
    token = given.get("initial-cluster-token", "etcd-cluster")
    return build_data(given, initial, token)


def dump_snapshot(data: Data) -> str:
    """Serialize the data as a snapshot without a checksum."""
    known = (data.revision, data.compacted, data.other_hash, data.users)
    known += (data.auth,) if data.auth else ()
    return json.dumps(known).encode().hex()


def restore_snapshot(flags: list[str], copy: str) -> Data:
    """Restore a snapshot like etcdutl. Its last 32 bytes are the checksum."""
    content, trailer = bytes.fromhex(copy)[:-32], bytes.fromhex(copy)[-32:]
    if hashlib.sha256(content).digest() != trailer:
        raise FakeEngineError("restore_failed", "expected another sha256")
    data = bootstrap(flags)
    assert isinstance(data, Data), data
    data.revision, data.compacted, data.other_hash, data.users, *auth = json.loads(
        content
    )
    data.auth = auth[0] if auth else {}
    return data


def build_data(
    given: dict[str, str], initial: dict[str, list[str]], token: str
) -> Data:
    """Build the data that a member stores once it knows all its peers."""
    name = given.get("name", "default")
    ids = {peer: member_id(urls, token) for peer, urls in initial.items()}
    return Data(
        member_id=ids[name],
        cluster_id=cluster_id(ids.values()),
        name=name,
        initial=initial,
        ids=ids,
        client_urls=given.get("advertise-client-urls", "").split(","),
    )


def fatal(error: str) -> str:
    """Format a fatal log line in etcd's format."""
    return json.dumps({"level": "fatal", "msg": "discovery failed", "error": error})


def already_bootstrapped(data: Data, others: list[Data]) -> str | None:
    """Return etcd's error if a member that lost its data bootstraps again."""
    known = any(d.cluster_id == data.cluster_id and d.formed for d in others)
    message = f"member {data.member_id:x} has already been bootstrapped"
    return message if known else None


def mark_formed(running: list[tuple[Instance, Data]], since: float, now: float) -> None:
    """Mark clusters as formed once a quorum has been running long enough."""
    for instance, data in running:
        peers = peers_of(instance, data, running)
        ready = [p for p, _ in peers if now - p.started >= since]
        if len(ready) >= quorum(data.voters):
            data.formed = True


def peers_of(
    instance: Instance, data: Data, running: list[tuple[Instance, Data]]
) -> list[tuple[Instance, Data]]:
    """Return the running voters of the cluster on this network, including itself."""
    return [
        (other, known)
        for other, known in running
        if known.cluster_id == data.cluster_id
        and known.forced_out == data.forced_out
        and other.network == instance.network
        and known.member_id not in data.learners
    ]


def report(
    instance: Instance,
    data: Data,
    running: list[tuple[Instance, Data]],
    volumes: dict[str, Volume],
) -> dict[str, Any]:
    """Return the probe result of a running member."""
    if not data.formed:
        return {"reachable": False, "error": "deadline exceeded"}
    peers = peers_of(instance, data, running)
    has_quorum = len(peers) >= quorum(data.voters)
    is_learner = data.member_id in data.learners
    error = "rpc not supported for learner" if is_learner else "no leader"
    revision = max(known.revision for _, known in peers)
    if has_quorum:
        data.revision = revision
    return {
        "reachable": True,
        "linearizable": has_quorum and not is_learner,
        "is_learner": is_learner,
        "error": "" if has_quorum and not is_learner else error,
        "member_id": data.member_id,
        "cluster_id": data.cluster_id,
        "wants_login": bool(data.users),
        "leader_id": leader_of(data, peers) if has_quorum else 0,
        "version": instance.version,
        "db_size": DB_SIZE + data.db_size,
        "db_size_in_use": DB_SIZE,
        "raft_term": 2,
        "raft_index": revision,
        "revision": data.revision,
        "alarms": data.alarms,
        "members": list_members(data, volumes),
    }


def leader_of(data: Data, peers: list[tuple[Instance, Data]]) -> int:
    ids = {known.member_id for _, known in peers}
    return data.leader if data.leader in ids else min(ids)


def list_members(data: Data, volumes: dict[str, Volume]) -> list[dict[str, Any]]:
    """Return the member list. Members that never started have no name."""
    started = {
        volume.data.member_id: volume.data
        for volume in volumes.values()
        if volume.data and volume.data.cluster_id == data.cluster_id
    }
    return [
        {
            "id": data.ids[name],
            "name": known.name if known else "",
            "peer_urls": urls,
            "client_urls": known.client_urls if known else [],
            "is_learner": data.ids[name] in data.learners,
        }
        for name, urls in data.initial.items()
        for known in [started.get(data.ids[name])]
    ]
