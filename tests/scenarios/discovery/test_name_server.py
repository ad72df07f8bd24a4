"""A cluster needs its name server only for the first start."""

import pytest

from clusters.core.discovery.dns import MAX_DOMAIN_LENGTH
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import engine_client
from tests.up.panels import until


@pytest.fixture
def containers():
    client = engine_client()
    yield client.containers
    client.close()


def formed(discovery_panel, name, **wanted):
    body = discovery_panel.body(
        "dns_srv", "docker", name, version=version("3.7"), **wanted
    )
    status, answer = discovery_panel.driven.ask("POST", "/clusters/", body)
    assert status == 202, answer
    discovery_panel.driven.succeeded(answer["operation"])
    return [member["peer_urls"] for member in discovery_panel.driven.started(name)]


def test_restarted_members_do_not_need_the_name_server(
    discovery_panel, name, containers
):
    formed(discovery_panel, name)
    # Otherwise the panel restarts the name server.
    status, answer = discovery_panel.driven.ask(
        "PATCH", f"/clusters/{name}/", {"hands_off": True}
    )
    assert status == 200, answer
    containers.get(f"{name}-dns").stop(timeout=1)
    for member in ("etcd1", "etcd2"):
        containers.get(f"{name}-{member}").restart(timeout=5)

    def serves():
        command = ["etcdctl", "--command-timeout=2s", "put", "a", "b"]
        return containers.get(f"{name}-etcd1").exec_run(command).exit_code == 0

    until(serves)
    assert containers.get(f"{name}-dns").status == "exited"
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def test_longest_domain_is_used_in_peer_urls_but_not_hostnames(
    discovery_panel, name, containers
):
    domain = ".".join(["a" * 60, "b" * 60, "c" * (MAX_DOMAIN_LENGTH - 122)])
    found = formed(discovery_panel, name, discovery={"domain": domain})
    assert sorted(found) == [[f"http://etcd{n}.{domain}:2380"] for n in (1, 2, 3)]
    assert containers.get(f"{name}-etcd1").attrs["Config"]["Hostname"] == "etcd1"
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
