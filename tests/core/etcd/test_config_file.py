"""A discovery store's password reaches a member only in its configuration file."""

import pytest
import yaml

from clusters.core.hosts.secret_flags import config_variables, secret_files

pytestmark = pytest.mark.quick


@pytest.mark.parametrize("password", ["1", "true", "5s", 'a="b" \\ \x7f\n\U0001f511'])
def test_the_password_is_in_a_file_and_not_in_a_variable(password):
    flags = (
        *("--name=1", "--auto-compaction-retention=1h", "--pre-vote=false"),
        *("--heartbeat-interval=50", "--grpc-keepalive-timeout=1m0.5s"),
        *("--client-crl-file=/f/revoked.crl", "--peer-client-cert-auth=true"),
        *("--discovery-endpoints=http://a:1,http://b:1", "--enable-log-rotation"),
        f"--discovery-password={password}",
    )

    assert config_variables(flags, "/f") == {"ETCD_CONFIG_FILE": "/f/etcd.yml"}
    assert yaml.safe_load(secret_files(flags)["etcd.yml"]) == {
        "name": "1",
        "auto-compaction-retention": "1h",
        "pre-vote": False,
        "heartbeat-interval": 50,
        "grpc-keepalive-timeout": 60_500_000_000,
        "ClientTLSInfo": {"CRLFile": "/f/revoked.crl"},
        "peer-transport-security": {"client-cert-auth": True},
        "enable-log-rotation": True,
        "discovery-config": {
            "client": {
                "endpoints": ["http://a:1", "http://b:1"],
                "auth": {"password": password},
            }
        },
    }


def test_a_member_without_a_password_keeps_its_flags():
    flags = ("--name=a", "--discovery-token=t")

    assert (secret_files(flags), config_variables(flags, "/f")) == ({}, {})
