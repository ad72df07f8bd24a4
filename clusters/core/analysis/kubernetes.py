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
# The folders of the resources that are stored without their API group
_BUILT_IN = (
    rb"certificatesigningrequests|clustertrustbundles|configmaps|controllerrevisions"
    rb"|controllers|csi(?:drivers|nodes|storagecapacities)|deployments|endpointslices"
    rb"|events|flowschemas|horizontalpodautoscalers|ingress|ipaddresses|limitranges"
    rb"|leasecandidates|minions|namespaces|networkpolicies|persistentvolume(?:claim)?s"
    rb"|pod(?:s|certificaterequests|disruptionbudgets|securitypolicy|templates)|ranges"
    rb"|prioritylevelconfigurations|resource(?:claim|claimtemplate|quota|slice)s"
    rb"|secrets|service(?:account|cidr)?s|volumeattachments|(?:cron)?jobs"
    rb"|(?:cluster)?role(?:binding)?s|(?:daemon|replica|stateful)sets"
    rb"|(?:master|peerserver)?leases|(?:mutating|validating)(?:admission|webhook)\w+"
    rb"|(?:device|ingress|priority|runtime|storage|volumeattributes)classes"
)
_REGISTRY = b"/registry/"
# With --etcd-prefix=/registry/NAME, the resource or API group is one folder deeper.
_ROOT = re.compile(rb"/registry/(?:[^/]+/)??(?=(?:%b|[^/.]+\.[^/]+)/)" % _BUILT_IN)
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
    if root := _ROOT.match(prefix):
        prefix = _REGISTRY + prefix[root.end() :]
    elif prefix.startswith(_REGISTRY):
        return "", ""
    path = _PATH.match(prefix) if prefix.startswith(KUBERNETES_PREFIXES) else None
    if path is None or prefix.startswith(_OAUTH):
        return "", ""
    group, name, namespace = path.groups(b"")
    resource = name + b"." + group if group else _STORED_AS.get(name, name)
    return key_to_text(resource), key_to_text(namespace)
