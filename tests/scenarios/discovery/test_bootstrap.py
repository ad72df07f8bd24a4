"""Discovery with real etcd: sizes, proxies, user-supplied tokens and DNS zones."""

import json
import os
import urllib.request
import uuid
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from clusters.core.discovery_config import AddressRecord, SrvRecord
from tests.discovery_services.bridge import bridge
from tests.discovery_services.name_server import name_server
from tests.discovery_services.public_service import FakeResponse, fake_service
from tests.discovery_services.stores import v3_store
from tests.scenarios.discovery_setup import DOMAIN, gateway, version
from tests.scenarios.panels import (
    engine_client,
    etcdctl,
    find_containers,
    find_member_processes,
    remove_containers,
    unique,
)
from tests.support.ports import free_port
from tests.up.panels import until

SECRET = "unmistakable-staple"
MODES = {
    "static": "3.7",
    "discovery_v2": "3.6",
    "discovery_public": "3.5",
    "discovery_v3": "3.7",
    "dns_srv": "3.6",
}


def create(discovery_panel, mode, host, name, **wanted):
    return discovery_panel.driven.ask(
        "POST", "/clusters/", discovery_panel.body(mode, host, name, **wanted)
    )


def formed(discovery_panel, name, answer):
    progress = discovery_panel.driven.ended(answer[1]["operation"])
    assert progress["state"] == "succeeded", "\n".join(
        event["message"] for event in discovery_panel.driven.events(progress["id"])
    )
    return discovery_panel.driven.members(name)


# test_compatibility.py covers every mode.
@pytest.mark.parametrize("size", [1, 5])
@pytest.mark.parametrize("mode", MODES)
def test_every_mode_forms_clusters_of_every_size(discovery_panel, mode, size, name):
    line = MODES[mode]
    made = create(
        discovery_panel, mode, "local", name, size=size, version=version(line)
    )
    members = formed(discovery_panel, name, made)
    assert {m["id"]: m["name"] for m in members} == etcdctl(
        line, members[0]["endpoint"]
    )
    assert len(members) == size
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


@pytest.mark.parametrize("host", ["docker", "local"])
def test_a_fourth_member_on_a_token_for_three_becomes_a_proxy(
    discovery_panel, host, name
):
    wanted = {"extra_members": 1, "version": version("3.5")}
    formed(
        discovery_panel,
        name,
        create(discovery_panel, "discovery_v2", host, name, **wanted),
    )
    members = discovery_panel.driven.started(name, "proxy")
    assert len(members) == 4
    assert members[3]["role"] == "proxy"
    until(lambda: len(proxy_targets(members[3]["endpoint"])) == 3)
    page = until(lambda: healthy(discovery_panel, name))
    assert len(page["endpoints"]) == 3
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def proxy_targets(endpoint):
    """Return the endpoints a proxy forwards to, except recently failed ones."""
    address = f"http://{endpoint}/v2/config/local/proxy"
    with suppress(OSError), urllib.request.urlopen(address, timeout=60) as answer:
        return json.load(answer)["endpoints"]
    return []


def healthy(discovery_panel, name):
    page = discovery_panel.driven.get(f"/clusters/{name}/")
    return page if page["verdict"]["state"] == "healthy" else None


def _command_lines(discovery_panel, name):
    """Yield each member process with its command line."""
    for process in find_member_processes(discovery_panel.driven.panel, name):
        with suppress(psutil.NoSuchProcess):
            yield process, process.cmdline()


def test_proxy_is_restarted_automatically(discovery_panel, name):
    wanted = {"extra_members": 1, "version": version("3.5")}
    formed(
        discovery_panel,
        name,
        create(discovery_panel, "discovery_public", "local", name, **wanted),
    )
    (proxy,) = [
        p for p, line in _command_lines(discovery_panel, name) if "--proxy=on" in line
    ]
    proxy.kill()
    until(
        lambda: any(
            "--proxy=on" in line and p.pid != proxy.pid
            for p, line in _command_lines(discovery_panel, name)
        )
    )
    until(lambda: discovery_panel.driven.members(name)[3]["status"] == "proxy")
    until(lambda: not discovery_panel.driven.get(f"/clusters/{name}/")["operation"])
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def test_extra_members_are_rejected_without_proxy_support(discovery_panel, name):
    wanted = {"extra_members": 1, "version": version("3.6")}
    status, answer = create(discovery_panel, "discovery_v2", "local", name, **wanted)
    assert status == 400, answer
    assert answer["errors"]["extra_members"][0]["code"] == "proxies_gone"


@pytest.mark.parametrize("mode", ["discovery_v2", "discovery_v3"])
def test_used_token_is_rejected(discovery_panel, mode, name):
    line, token = MODES[mode], uuid.uuid4().hex
    store = discovery_panel.store("local", mode[-2:])
    own = {"store": store, "token": token}
    wanted = {"discovery": own, "version": version(line)}
    formed(
        discovery_panel, name, create(discovery_panel, mode, "local", name, **wanted)
    )
    again = create(discovery_panel, mode, "local", f"{name}-b", **wanted)
    ended = discovery_panel.driven.ended(again[1]["operation"])
    assert (ended["state"], ended["code"]) == ("rejected", "token_used")
    assert name in ended["explanation"]
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    until(lambda: token_state(discovery_panel, store, token) == ("used", 3))


def token_state(discovery_panel, store, token):
    """Return a token's state and its number of registrations."""
    tokens = discovery_panel.driven.get(f"/discovery/tokens/?store={store}")["results"]
    (row,) = [row for row in tokens if token in row["address"]]
    return row["state"], len(row["registrations"])


FAULTS = {
    FakeResponse.UNAVAILABLE: "service_unavailable",
    FakeResponse.HTML: "service_not_discovery",
    FakeResponse.REDIRECT: "service_redirects",
    FakeResponse.SILENT: "service_unreachable",
}


@pytest.mark.parametrize("answer", FAULTS)
def test_public_service_failure_is_reported_before_any_start(
    discovery_panel, answer, name
):
    with fake_service(answer) as service:
        wanted = {"discovery": {"service": service.url}, "version": version("3.5")}
        made = create(discovery_panel, "discovery_public", "local", name, **wanted)
        ended = discovery_panel.driven.ended(made[1]["operation"])
    assert (ended["state"], ended["code"]) == ("rejected", FAULTS[answer])
    assert discovery_panel.driven.ask("GET", f"/clusters/{name}/")[0] == 404


def test_wrong_dns_record_is_reported_before_any_start(discovery_panel, name):
    body = discovery_panel.body("dns_srv", "local", name, version=version("3.6"))
    domain = body["discovery"]["domain"]
    last = discovery_panel.servers.records.pop()
    wrong = AddressRecord(name=last.name, address="127.0.0.9")
    discovery_panel.servers.records.append(wrong)
    _, answer = discovery_panel.driven.ask("POST", "/clusters/", body)
    ended = discovery_panel.driven.ended(answer["operation"])
    assert (ended["state"], ended["code"]) == ("rejected", "address_wrong")
    assert "127.0.0.9" in ended["explanation"]
    discovery_panel.servers.records.remove(wrong)
    discovery_panel.servers.records.append(last)
    srv = next(
        r
        for r in discovery_panel.servers.records
        if isinstance(r, SrvRecord) and r.name.endswith(f"tcp.{domain}")
    )
    discovery_panel.servers.records.remove(srv)
    _, answer = discovery_panel.driven.ask("POST", "/clusters/", body)
    ended = discovery_panel.driven.ended(answer["operation"])
    assert (ended["state"], ended["code"]) == ("rejected", "srv_missing")
    assert DOMAIN in ended["explanation"]


@pytest.fixture
def outer(name):
    """Yield a user-created network without any panel objects."""
    client = engine_client()
    network = client.networks.create(f"{name}-outer")
    yield network.name
    client.close()


@pytest.fixture
def store(outer):
    """Yield a name for a store on that network; the store is removed first."""
    chosen = unique("etcd-discovery")
    yield chosen
    remove_containers(chosen)


def put_size(port, path):
    """Set the token's size, as the tutorial does with curl."""
    address = f"http://127.0.0.1:{port}{path}/_config/size"
    put = urllib.request.Request(address, data=b"value=3", method="PUT")
    with suppress(OSError):
        urllib.request.urlopen(put, timeout=60).close()
        return True
    return False


def test_own_token_works_with_any_prefix_on_an_existing_network(
    discovery_panel, name, outer, store
):
    port = free_port()
    body = {
        "name": store,
        "protocol": "v2",
        "host": "docker",
        "network": outer,
        "client_port": port,
        "peer_port": free_port(),
    }
    _, response = discovery_panel.driven.ask("POST", "/discovery/stores/", body)
    discovery_panel.driven.succeeded(response["operation"])
    path = f"/v2/keys/discovery/{uuid.uuid4()}"
    until(lambda: put_size(port, path))
    url = f"http://{store}:2379{path}"
    wanted = {
        "discovery": {"url": url},
        "network": outer,
        "version": version("3.5"),
        "member_names": [f"{name}-{n}" for n in (1, 2, 3)],
    }
    made = create(discovery_panel, "discovery_v2", "docker", name, **wanted)
    members = formed(discovery_panel, name, made)
    discovery = discovery_panel.driven.get(f"/clusters/{name}/")["meeting"]
    assert (discovery["url"], discovery["store"]) == (url, store)
    shown = {m["id"]: m["name"] for m in members}
    assert shown == etcdctl("3.5", members[0]["endpoint"])
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    address = f"/discovery/stores/{store}/"
    assert discovery_panel.driven.ask("DELETE", f"{address}?confirm=wrong")[0] == 400
    _, gone = discovery_panel.driven.ask("DELETE", f"{address}?confirm={store}")
    discovery_panel.driven.succeeded(gone["operation"])
    assert discovery_panel.driven.ask("GET", address)[0] == 404


@pytest.mark.parametrize("host", ["docker", "local"])
def test_members_authenticate_to_an_external_tls_store(discovery_panel, host, name):
    store_name = unique("secured")
    login = ("panel", SECRET)
    with v3_store(tls=True, client_certs=True, auth=login, listen=gateway()) as store:
        access = store.access
        external = {
            "name": store_name,
            "protocol": "v3",
            "member_url": store.member_url,
            "user": access.user,
            "password": access.password,
            "ca": access.ca,
            "cert": access.cert,
            "key": access.key,
        }
        status, answer = discovery_panel.driven.ask(
            "POST", "/discovery/stores/", external
        )
        assert status == 201, answer
        assert SECRET not in json.dumps(answer)
        wanted = {"discovery": {"store": store_name}, "version": version("3.6")}
        made = create(discovery_panel, "discovery_v3", host, name, **wanted)
        assert len(formed(discovery_panel, name, made)) == 3
        assert SECRET not in json.dumps(
            discovery_panel.driven.events(made[1]["operation"])
        )
        logs = f"/clusters/{name}/logs/?grep=DISCOVERY_PASSWORD"
        logged = json.dumps(discovery_panel.driven.get(logs))
        assert "[redacted]" not in logged  # etcd never wrote it
        assert SECRET not in logged
        assert SECRET not in str([one.info for one in psutil.process_iter(["cmdline"])])
        discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
        assert files_with(SECRET, discovery_panel.driven.panel.home.path) == []
        until(
            lambda: has_all(
                discovery_panel.driven.get(f"/discovery/stores/{store_name}/")
            )
        )
    address = f"/discovery/stores/{store_name}/?confirm={store_name}"
    assert discovery_panel.driven.ask("DELETE", address)[0] == 204


def has_all(store):
    return all(store[what] for what in ("usable", "has_login", "has_tls"))


def files_with(secret: str, folder: Path) -> list[Path]:
    """Return the panel's files (database, logs, broker) that contain the secret."""
    files = [Path(at) / file for at, _, files in os.walk(folder) for file in files]
    contents = {path: read(path) for path in files if path.is_file()}
    assert len(contents) > 5
    return [path for path, content in contents.items() if secret.encode() in content]


def read(path: Path) -> bytes:
    """Read a file, or return b"" if the running panel has just deleted it."""
    with suppress(FileNotFoundError):
        return path.read_bytes()
    return b""


@pytest.fixture
def zone():
    """Yield an external name server that containers reach on a separate bridge."""
    with (
        bridge() as own,
        name_server("own.test", [], also=(own.gateway, 53)) as server,
    ):
        yield server, own.gateway


def test_containers_discover_through_an_external_zone(discovery_panel, zone, name):
    server, address = zone
    domain = f"{name}.own.test"
    wanted = {
        "discovery": {
            "domain": domain,
            "dns": "external",
            "name_servers": [address],
            "service_name": "blue",
        },
        "version": version("3.6"),
    }
    body = discovery_panel.body("dns_srv", "docker", name, **wanted)
    _, plan = discovery_panel.driven.ask("POST", "/clusters/?dry_run=true", body)
    assert len([line for line in plan["zone_lines"] if " SRV " in line]) == 6
    for line in plan["zone_lines"]:
        server.records.append(_record(line))
    _, answer = discovery_panel.driven.ask("POST", "/clusters/", body)
    members = formed(discovery_panel, name, (202, answer))
    assert [m["id"] for m in members] == [m["id"] for m in plan["members"]]
    assert server.count("SRV", f"_etcd-server-blue._tcp.{domain}") > 1
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))


def _record(line):
    """Parse one zone file line into a record."""
    name, _, _, kind, *rest = line.split()
    name = name.removesuffix(".")
    if kind == "A":
        return AddressRecord(name=name, address=rest[0])
    target, port = rest[3].removesuffix("."), int(rest[2])
    return SrvRecord(name=name, target=target, port=port)


def successful(done):
    """Return the output of a container command, or None if it failed."""
    return done.output if done.exit_code == 0 else None


def test_managed_name_server_also_serves_clients(discovery_panel, name):
    wanted = {"version": version("3.7")}
    formed(
        discovery_panel,
        name,
        create(discovery_panel, "dns_srv", "docker", name, **wanted),
    )
    client = engine_client()
    domain = f"{name}.test"
    member = client.containers.get(f"{name}-etcd2")
    command = [
        "etcdctl",
        f"--discovery-srv={domain}",
        "--insecure-discovery",
        "member",
        "list",
    ]
    output = until(lambda: successful(member.exec_run(command)))
    assert output.decode().count(f".{domain}:2380") == 3
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    assert f"{name}-dns" not in {c.name for c in find_containers(client)}
    client.close()
