"""Look up the keys of Kubernetes at one member. No value is read."""

import time
from contextlib import closing

from clusters.core.advice.evidence import Evidence
from clusters.core.checkup.kubernetes import detect_kubernetes
from clusters.core.etcd.access import MemberAccess
from clusters.etcd.deadline import seconds_left


def with_kubernetes(before: Evidence, access: MemberAccess, seconds: float) -> Evidence:
    from clusters.etcd.compat import etcdrpc, grpc
    from clusters.etcd.external.channel import EndpointClient

    def has_key(key: bytes) -> bool | None:
        request = etcdrpc.RangeRequest(key=key, count_only=True, serializable=True)
        try:
            found = client.kvstub.Range(request, timeout=seconds_left(deadline))
        except grpc.RpcError:
            return None
        return bool(found.count)

    deadline = time.monotonic() + seconds
    with closing(EndpointClient(access)) as client:
        return detect_kubernetes(before, has_key)
