"""The Kubernetes resource and namespace that the beginning of a key names."""

import re

from clusters.core.backups.kubernetes_keys import KUBERNETES_PREFIXES
from clusters.core.keyspace.encoding import key_to_text

# Only the name of an API group has a dot. An object's name has no slash, so a further
# folder is a namespace.
_PATH = re.compile(
    rb"/[^/]+/(?:(?P<group>[^/.]+\.[^/]+)/|services/|(?![^/]*\.|services/))"
    rb"(?P<resource>[^/]+)/(?:(?P<namespace>[^/]+)/)?"
)
_STORED_AS = {
    b"specs": b"services",
    b"minions": b"nodes",
    b"controllers": b"replicationcontrollers",
    b"ingress": b"ingresses",
}


def name_resource(prefix: bytes) -> tuple[str, str]:
    """Return the resource, as kubectl takes it, and the namespace; "" if not named."""
    path = _PATH.match(prefix) if prefix.startswith(KUBERNETES_PREFIXES) else None
    if path is None:
        return "", ""
    group, name, namespace = path.groups(b"")
    resource = name + b"." + group if group else _STORED_AS.get(name, name)
    return key_to_text(resource), key_to_text(namespace)
