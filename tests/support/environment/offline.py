"""The environment that keeps a test panel on this machine.

A test that removes the user's own settings from an environment must add these
(tests/test_offline.py).
"""

# Nothing listens on this port. The test bed uses it as the registry in image tags.
CLOSED = "127.0.0.1:1"
REPOSITORY = f"{CLOSED}/coreos/etcd"
OFFLINE = {
    "ETCDPANEL_ETCD_RELEASES": "",
    "ETCDPANEL_ETCD_IMAGE": REPOSITORY,
    "ETCDPANEL_DNS_IMAGE": f"{CLOSED}/coredns/coredns:1.15.0",
    "ETCDPANEL_PUBLIC_DISCOVERY_URL": f"http://{CLOSED}",
    # The demo builds no etcd, which takes minutes and can download Go modules.
    "ETCDPANEL_BUILD_ETCD": "False",
    # Printed lines are the same wherever the checkout and the home are.
    "ETCDPANEL_COMMAND": "etcdpanel",
}
# In case a test uses the machine's identity outside the namespace of tests/cloud.
NO_METADATA = {
    "AWS_EC2_METADATA_SERVICE_ENDPOINT": f"http://{CLOSED}",
    "IDENTITY_ENDPOINT": f"http://{CLOSED}",
}
# The public names, for processes that only render pages or use the simulated engine.
SIMULATED = {
    "ETCDPANEL_ETCD_IMAGE": "quay.io/coreos/etcd",
    "ETCDPANEL_DNS_IMAGE": "coredns/coredns:1.15.0",
    "ETCDPANEL_PUBLIC_DISCOVERY_URL": "https://discovery.etcd.io",
}
# For dockerd: a request to any registry outside loopback ends at the closed port.
ENGINE_OFFLINE = {
    "HTTP_PROXY": f"http://{CLOSED}",
    "HTTPS_PROXY": f"http://{CLOSED}",
    "NO_PROXY": "127.0.0.0/8",
}
