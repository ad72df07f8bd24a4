"""Code and configuration with which common clients connect to a cluster."""

from clusters.core.tls.snippets.go import go_snippet
from clusters.core.tls.snippets.java import java_snippet
from clusters.core.tls.snippets.node import node_snippet
from clusters.core.tls.snippets.python import python_snippet
from clusters.core.tls.snippets.services import kubernetes_snippet, patroni_snippet
from clusters.core.tls.snippets.shell import curl_snippet, etcdctl_snippet
from clusters.core.tls.snippets.target import Snippet, Target

__all__ = ["Snippet", "Target", "client_snippets", "curl_snippet", "patroni_snippet"]

_BUILDERS = (
    etcdctl_snippet,
    curl_snippet,
    python_snippet,
    go_snippet,
    java_snippet,
    node_snippet,
    patroni_snippet,
    kubernetes_snippet,
)


def client_snippets(target: Target) -> tuple[Snippet, ...]:
    """Return the snippets, which expect the client's files in the current folder.

    kube-apiserver is left out if the target needs a password: it has no flag for one.
    """
    return tuple(filter(None, (build(target) for build in _BUILDERS)))
