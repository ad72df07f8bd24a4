"""Compose import: how other services reach the imported cluster."""

import pytest

from clusters.core.capabilities import DOCKER_HOST, PROCESS_HOST
from clusters.core.compose.importer import read_compose

pytestmark = pytest.mark.quick

DESKTOP = (
    "In Docker Desktop, that needs 4.34 or newer and the setting “Enable host "
    "networking”."
)
LEFT_OUT = "Not imported: it is not a member of the cluster."


def member(name="etcd", **body):
    command = f"etcd --name {name} --listen-client-urls http://0.0.0.0:2379"
    return {"image": "quay.io/coreos/etcd:v3.6.17", "command": command, **body}


def read(app, *, top=None, capabilities=DOCKER_HOST, **etcd):
    services = {"etcd": member(**etcd), "app": {"image": "example/app", **app}}
    document = {"services": services, "networks": top or {}}
    return read_compose(document, name="shop", version="", capabilities=capabilities)


def app_messages(reading, key=""):
    lines = [line for line in reading.changed if line.services == ("app",)]
    return [str(line.text) for line in lines if line.key == key]


JOINS = "It reaches the cluster at http://{}:2379 after it joins the network shop-net."


@pytest.mark.parametrize(
    ("app", "name"),
    [
        ({"environment": {"STORE": "http://etcd:2379"}}, "etcd"),
        ({"environment": ["STORE_HOST=etcd", "STORE_PORT=2379"]}, "etcd"),
        ({"command": ["serve", "--store=${STORE:-http://etcd:2379}"]}, "etcd"),
        ({"entrypoint": "wait-for etcd:2379 -- serve"}, "etcd"),
        ({"depends_on": ["etcd"]}, "etcd"),
        ({"depends_on": {"etcd": {"condition": "service_healthy"}}}, "etcd"),
        ({"links": ["etcd:db"], "environment": {"STORE": "db:2379"}}, "db"),
        ({"environment": {"STORE": "http://kv-1:2379"}}, "kv-1"),
        ({"image": "example/etcd-browser"}, "etcd"),
    ],
)
def test_etcd_client_is_told_how_to_reach_the_cluster(app, name):
    reading = read(app, name="n0", container_name="kv-1")
    assert app_messages(reading) == [f"{LEFT_OUT} {JOINS.format(name)}"]
    assert [(app.name, app.networks) for app in reading.apps] == [("app", ("default",))]


@pytest.mark.parametrize(
    "app",
    [
        {},
        {"environment": {"A": "etcd2", "B": "my-etcd", "C": "etcd.example.test"}},
        {"labels": ["etcd"], "volumes": ["etcd:/data"]},
    ],
)
def test_service_that_does_not_use_etcd_is_skipped(app):
    reading = read(app)
    assert (app_messages(reading), reading.apps) == ([LEFT_OUT], ())


@pytest.mark.parametrize(
    "app",
    [
        {"build": "."},
        {"env_file": "app.env"},
        {"volumes": ["./conf/config.yaml:/app/config.yaml:ro"]},
    ],
)
def test_service_with_external_config_is_a_possible_client(app):
    unsaid = "The file does not show whether it uses etcd."
    reading = read(app)
    assert app_messages(reading) == [f"{LEFT_OUT} {unsaid} {JOINS.format('etcd')}"]
    assert [app.name for app in reading.apps] == ["app"]
    assert app_messages(read(app, networks=["back"])) == [LEFT_OUT]


def test_names_are_case_insensitive():
    services = {
        "Etcd": member(),
        "app": {"image": "example/app", "environment": {"STORE": "etcd:2379"}},
    }
    reading = read_compose({"services": services}, name="shop", version="")
    assert reading.request.member_aliases == {}
    assert app_messages(reading) == [f"{LEFT_OUT} {JOINS.format('etcd')}"]


def test_depends_on_and_links_to_etcd_must_be_removed():
    reading = read({"depends_on": {"etcd": {}, "db": {}}, "links": ["etcd:kv"]})
    expected = ["Remove etcd from it: the cluster is not a service of this file."]
    assert (
        app_messages(reading, "depends_on")
        == app_messages(reading, "links")
        == expected
    )


def test_client_on_a_shared_external_network_needs_no_change():
    shared = {"back": {"external": True, "name": "shared"}}
    app = {"depends_on": ["etcd"], "networks": {"back": None, "front": None}}
    reading = read(app, top=shared, networks=["back"])
    assert app_messages(reading) == [
        f"{LEFT_OUT} It reaches the cluster at http://etcd:2379, on the network shared."
    ]
    assert reading.apps == ()


def test_client_keeps_its_other_networks():
    reading = read({"depends_on": ["etcd"], "networks": ["front", "back"]})
    assert reading.apps[0].networks == ("front", "back")


def test_host_network_client_uses_the_published_port():
    app = {"network_mode": "host", "environment": {"STORE": "http://etcd:2379"}}
    reading = read(app, ports=["23791:2379"])
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert app_messages(reading) == [f"{LEFT_OUT} {way} {DESKTOP}"]
    way = "With network_mode: host it reaches the cluster at a port on 127.0.0.1."
    assert app_messages(read(app)) == [f"{LEFT_OUT} {way} {DESKTOP}"]


def test_client_is_recognized_by_the_published_port():
    app = {"network_mode": "host", "command": "serve --store=http://localhost:23791"}
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert app_messages(read(app, ports=["23791:2379"])) == [
        f"{LEFT_OUT} {way} {DESKTOP}"
    ]
    assert app_messages(read(app, ports=["23792:2379"])) == [LEFT_OUT]
    app = {"environment": {"STORE": "http://host.docker.internal:23791"}}
    joins = JOINS.format("etcd")
    assert app_messages(read(app, ports=["23791:2379"])) == [f"{LEFT_OUT} {joins}"]


def test_nonstandard_client_port_is_reported():
    port_message = "It connects to port 4001, but members serve clients on 2379."
    reading = read({"environment": {"STORE": "http://etcd:4001"}})
    assert port_message in app_messages(reading)


def test_network_mode_must_be_removed_to_join_a_network():
    reading = read({"network_mode": "bridge", "depends_on": ["etcd"]})
    assert app_messages(reading, "network_mode") == [
        "Remove it: a service has either a mode or networks."
    ]


def test_service_network_mode_becomes_container_mode():
    way = "replace this with network_mode: container:shop-etcd."
    assert app_messages(read({"network_mode": "service:etcd"})) == [
        f"{LEFT_OUT} It shared the network of etcd: {way}"
    ]


def test_client_reaches_process_members_via_host_network():
    reading = read(
        {"depends_on": ["etcd"]}, capabilities=PROCESS_HOST, ports=["23791:2379"]
    )
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert app_messages(reading) == [f"{LEFT_OUT} {way} {DESKTOP}"]
    assert reading.apps == ()
