"""Decide whether Kubernetes stores its objects in a cluster."""

from collections.abc import Callable
from dataclasses import replace

from clusters.core.advice.evidence import Evidence

# Every API server creates it, unless --etcd-prefix moves all of its keys. One key is
# cheap to look up; counting a prefix walks the index.
_KUBERNETES_KEY = b"/registry/namespaces/kube-system"
_OPENSHIFT_KEY = b"/kubernetes.io/namespaces/openshift-etcd"
# API servers write it outside their prefix, in each cluster that they compact.
_COMPACTION_KEY = b"compact_rev_key"
KEYS = (_KUBERNETES_KEY, _OPENSHIFT_KEY, _COMPACTION_KEY)


def detect_kubernetes(
    before: Evidence, has_key: Callable[[bytes], bool | None]
) -> Evidence:
    """Look for its keys; `has_key` returns None if it cannot tell.

    What was found is remembered, since a restore needs it after the keys are lost.
    """
    openshift = before.has_openshift or has_key(_OPENSHIFT_KEY)
    was_certain = before.has_kubernetes and not before.has_only_compaction_key
    found = was_certain or has_key(_KUBERNETES_KEY)
    is_implied = not found and bool(
        before.has_kubernetes or openshift or has_key(_COMPACTION_KEY)
    )
    return replace(
        before,
        has_kubernetes=is_implied or found,
        has_only_compaction_key=is_implied,
        has_openshift=openshift,
    )
