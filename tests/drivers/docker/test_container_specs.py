"""The exact container configuration that is sent to Docker for a member.

Running members are recognized by their configuration. A change here affects every
member created afterwards and must be deliberate.
"""

import json

import pytest

from clusters.core.errors import BackendError
from clusters.drivers.base import LaunchSpec
from clusters.drivers.docker import container_specs

LABELS = {"io.etcdpanel.cluster": "a", "io.etcdpanel.member": "etcd1"}
FLAGS = ("--name=etcd1", "--data-dir=/var/lib/etcd")


def launch(**changes):
    fields = {
        "name": "a-etcd1",
        "member": "etcd1",
        "version": "3.6.17",
        "image": "quay.io/coreos/etcd:v3.6.17",
        "flags": FLAGS,
        "labels": LABELS,
        "bind_address": "127.0.0.1",
        "client_port": 23791,
        "peer_port": 23801,
        "network": "a-net",
        "volume": "a-etcd1-data",
    }
    return LaunchSpec(**{**fields, **changes})


def test_limits_and_custom_labels_are_sent_only_if_set():
    plain = container_specs.build_member_body(launch())
    overrides = {"memory": "2g", "cpus": "0.5", "own_labels": {"team": "payments"}}
    made = container_specs.build_member_body(launch(**overrides))
    assert made["Labels"] == {"team": "payments", **LABELS}
    limits = {"Memory": 2 * 1024**3, "NanoCpus": 500_000_000}
    assert made["HostConfig"] == plain["HostConfig"] | limits
    assert not limits.keys() & plain["HostConfig"].keys()


def body(**changes):
    """Return the expected request body, with optional DNS and endpoint settings."""
    dns, endpoint = changes.get("dns", []), changes.get("endpoint", {})
    return {
        "Image": "quay.io/coreos/etcd:v3.6.17",
        "Hostname": "etcd1",
        "Entrypoint": [],
        "Cmd": [
            "/usr/local/bin/etcd",
            "--name=etcd1",
            "--data-dir=/var/lib/etcd",
        ],
        "Labels": {"io.etcdpanel.cluster": "a", "io.etcdpanel.member": "etcd1"},
        "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
        "HostConfig": {
            "NetworkMode": "a-net",
            "PortBindings": {
                "2379/tcp": [{"HostIp": "127.0.0.1", "HostPort": "23791"}],
                "2380/tcp": [{"HostIp": "127.0.0.1", "HostPort": "23801"}],
            },
            "Dns": dns,
            "Mounts": [
                {
                    "Type": "volume",
                    "Source": "a-etcd1-data",
                    "Target": "/var/lib/etcd",
                    "VolumeOptions": {
                        "Labels": {
                            "io.etcdpanel.cluster": "a",
                            "io.etcdpanel.member": "etcd1",
                        }
                    },
                }
            ],
            "RestartPolicy": {"Name": "no"},
            "Privileged": False,
            "CapDrop": ["ALL"],
            "SecurityOpt": ["no-new-privileges"],
            "ReadonlyRootfs": True,
            "Tmpfs": {"/tmp": "rw,noexec,nosuid,nodev,size=64m"},
            "PidsLimit": 4096,
            "LogConfig": {
                "Type": "json-file",
                "Config": {"max-size": "10m", "max-file": "3"},
            },
        },
        "NetworkingConfig": {
            "EndpointsConfig": {"a-net": {"Aliases": ["etcd1"], **endpoint}}
        },
    }


def test_container_config_is_unchanged():
    assert json.dumps(container_specs.build_member_body(launch())) == json.dumps(body())


def test_dns_member_has_its_fqdn_address_and_name_server():
    sent = container_specs.build_member_body(
        launch(
            aliases=("etcd1", "etcd1.a.test"),
            address="10.213.7.11",
            name_servers=("10.213.7.2",),
        )
    )
    endpoint = {
        "Aliases": ["etcd1", "etcd1.a.test"],
        "IPAMConfig": {"IPv4Address": "10.213.7.11"},
    }
    assert json.dumps(sent) == json.dumps(body(dns=["10.213.7.2"], endpoint=endpoint))


def test_custom_hostname_and_unpublished_peer_port():
    sent = container_specs.build_member_body(
        launch(hostname="first", publish_peer=False)
    )
    assert sent["Hostname"] == "first"
    assert [*sent["ExposedPorts"]] == [*sent["HostConfig"]["PortBindings"]]
    assert [*sent["ExposedPorts"]] == ["2379/tcp"]


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"network": "host"}, "network_invalid"),
        ({"network": "container:x"}, "network_invalid"),
        ({"volume": "/etc"}, "volume_invalid"),
    ],
)
def test_host_network_and_bind_mounts_are_rejected(changes, code):
    with pytest.raises(BackendError) as refused:
        container_specs.build_member_body(launch(**changes))
    assert refused.value.code == code
