"""Detect whether Kubernetes stores its objects in a cluster."""

from contextlib import closing

from clusters.core.etcd.access import MemberAccess

# Every API server creates it, unless --etcd-prefix moves all of its keys. One key is
# cheap to look up; counting a prefix walks the index.
_KUBERNETES_KEY = b"/registry/namespaces/kube-system"
_OPENSHIFT_KEY = b"/kubernetes.io/namespaces/openshift-etcd"
# API servers write it outside their prefix, in each cluster that they compact.
_COMPACTION_KEY = b"compact_rev_key"


def has_kubernetes(access: MemberAccess, seconds: float) -> bool | None:
    return _has_key(access, _KUBERNETES_KEY, seconds)


def has_compaction_key(access: MemberAccess, seconds: float) -> bool | None:
    """Recognize a cluster for events, or one with another --etcd-prefix."""
    return _has_key(access, _COMPACTION_KEY, seconds)


def has_openshift(access: MemberAccess, seconds: float) -> bool | None:
    return _has_key(access, _OPENSHIFT_KEY, seconds)


def _has_key(access: MemberAccess, key: bytes, seconds: float) -> bool | None:
    """Return None if the key cannot be looked up. No value is read."""
    from clusters.etcd.compat import etcdrpc, grpc
    from clusters.etcd.external.channel import EndpointClient

    request = etcdrpc.RangeRequest(key=key, count_only=True, serializable=True)
    with closing(EndpointClient(access)) as client:
        try:
            return bool(client.kvstub.Range(request, timeout=seconds).count)
        except grpc.RpcError:
            return None
