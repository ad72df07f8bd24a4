"""Restart a learner that `repair` has just started, once, if its join has stalled."""

import time
from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.etcd.access import MemberAccess
from clusters.core.external.members import ExternalMember
from clusters.core.members.stalled_join import STALL_SECONDS, JoinState, may_restart
from clusters.engine.endpoint_access import endpoint_access
from clusters.engine.repair.machines import RemoteMachine
from clusters.engine.repair.observer import Observer
from clusters.etcd.joining import probe_join

_POLL_SECONDS = 0.05


def restart_if_stalled(
    observer: Observer, machine: RemoteMachine, cluster_id: str, member: ExternalMember
) -> None:
    """Wait until the member answers or stalls, but no longer than a stall lasts.

    It never raises: the wait that follows reports a member that does not serve.
    """
    cluster = observer.endpoints.find(cluster_id)
    # The kubelet takes longer to recreate a static Pod than the stall lasts.
    if not (cluster and member.is_learner and machine.seen.setup.unit):
        return
    member_id = int(member.id, 16)
    with suppress(BackendError):
        url = observer.find_endpoint(machine)
        access = endpoint_access(observer.endpoints.settings, None, url)
        if not _await_stall(machine, access, member_id):
            return
        listed = cluster.membership().listed()
        entry = next((one for one in listed if one.id == member_id), None)
        if may_restart(entry, machine.seen.release, cluster.serving.values()):
            machine.run(machine.scripts.restart(member.id))


def _await_stall(machine: RemoteMachine, access: MemberAccess, member_id: int) -> bool:
    deadline = time.monotonic() + STALL_SECONDS
    while time.monotonic() < deadline:
        state = probe_join(access, member_id, machine.list_local_members)
        if state is not JoinState.PENDING:
            return state is JoinState.STALLED
        time.sleep(_POLL_SECONDS)
    return False
