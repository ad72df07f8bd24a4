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
_OPENSHIFT = b"/openshift.io/"
_OAUTH = _OPENSHIFT + b"oauth/"
# OpenShift's API servers store these under other names. None has a namespace.
_OPENSHIFT_STORED_AS = {
    b"oauth/accesstokens": b"oauthaccesstokens",
    b"oauth/authorizetokens": b"oauthauthorizetokens",
    b"oauth/clients": b"oauthclients",
    b"oauth/clientauthorizations": b"oauthclientauthorizations",
    b"useridentities": b"identities",
}


def name_resource(prefix: bytes) -> tuple[str, str]:
    """Return the resource, as kubectl takes it, and the namespace; "" if not named."""
    for folder, resource in _OPENSHIFT_STORED_AS.items():
        if prefix.startswith(_OPENSHIFT + folder + b"/"):
            return key_to_text(resource), ""
    path = _PATH.match(prefix) if prefix.startswith(KUBERNETES_PREFIXES) else None
    if path is None or prefix.startswith(_OAUTH):
        return "", ""
    group, name, namespace = path.groups(b"")
    resource = name + b"." + group if group else _STORED_AS.get(name, name)
    return key_to_text(resource), key_to_text(namespace)
