"""Programs beside etcd: how each goes on reaching the cluster."""

import pytest

from clusters.core.capabilities import DOCKER_HOST, PROCESS_HOST
from clusters.core.compose.reading import read_compose

LEFT_OUT = "Not imported: it is not a member of the cluster."


def member(name="etcd", **body):
    command = f"etcd --name {name} --listen-client-urls http://0.0.0.0:2379"
    return {"image": "quay.io/coreos/etcd:v3.6.17", "command": command, **body}


def read(app, *, top=None, capabilities=DOCKER_HOST, **etcd):
    services = {"etcd": member(**etcd), "app": {"image": "example/app", **app}}
    document = {"services": services, "networks": top or {}}
    return read_compose(document, name="shop", version="", capabilities=capabilities)


def said(reading, key=""):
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
def test_a_program_that_asks_etcd_is_told_how_it_reaches_the_cluster(app, name):
    reading = read(app, name="n0", container_name="kv-1")
    assert said(reading) == [f"{LEFT_OUT} {JOINS.format(name)}"]
    assert [(app.name, app.networks) for app in reading.apps] == [("app", ("default",))]


@pytest.mark.parametrize(
    "app",
    [
        {},
        {"environment": {"A": "etcd2", "B": "my-etcd", "C": "etcd.example.test"}},
        {"labels": ["etcd"], "volumes": ["etcd:/data"]},
    ],
)
def test_a_program_that_asks_no_etcd_is_only_left_out(app):
    reading = read(app)
    assert (said(reading), reading.apps) == ([LEFT_OUT], ())


@pytest.mark.parametrize(
    "app",
    [
        {"build": "."},
        {"env_file": "app.env"},
        {"volumes": ["./conf/config.yaml:/app/config.yaml:ro"]},
    ],
)
def test_of_one_that_says_it_elsewhere_both_is_said(app):
    unsaid = "The file does not show whether it uses etcd."
    reading = read(app)
    assert said(reading) == [f"{LEFT_OUT} {unsaid} {JOINS.format('etcd')}"]
    assert [app.name for app in reading.apps] == ["app"]
    assert said(read(app, networks=["back"])) == [LEFT_OUT]


def test_names_have_no_case():
    services = {
        "Etcd": member(),
        "app": {"image": "example/app", "environment": {"STORE": "etcd:2379"}},
    }
    reading = read_compose({"services": services}, name="shop", version="")
    assert reading.request.member_aliases == {}
    assert said(reading) == [f"{LEFT_OUT} {JOINS.format('etcd')}"]


def test_who_waits_for_the_service_is_told_to_wait_no_more():
    reading = read({"depends_on": {"etcd": {}, "db": {}}, "links": ["etcd:kv"]})
    told = ["Remove etcd from it: the cluster is not a service of this file."]
    assert said(reading, "depends_on") == said(reading, "links") == told


def test_on_a_network_that_the_cluster_joins_nothing_has_to_change():
    shared = {"back": {"external": True, "name": "shared"}}
    app = {"depends_on": ["etcd"], "networks": {"back": None, "front": None}}
    reading = read(app, top=shared, networks=["back"])
    assert said(reading) == [
        f"{LEFT_OUT} It reaches the cluster at http://etcd:2379, on the network shared."
    ]
    assert reading.apps == ()


def test_one_on_other_networks_keeps_them_when_it_joins():
    reading = read({"depends_on": ["etcd"], "networks": ["front", "back"]})
    assert reading.apps[0].networks == ("front", "back")


def test_the_hosts_network_has_the_published_port():
    app = {"network_mode": "host", "environment": {"STORE": "http://etcd:2379"}}
    reading = read(app, ports=["23791:2379"])
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert said(reading) == [f"{LEFT_OUT} {way}"]
    way = "With network_mode: host it reaches the cluster at a port on 127.0.0.1."
    assert said(read(app)) == [f"{LEFT_OUT} {way}"]


def test_a_program_on_the_host_is_known_by_the_port_that_it_asks():
    app = {"network_mode": "host", "command": "serve --store=http://localhost:23791"}
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert said(read(app, ports=["23791:2379"])) == [f"{LEFT_OUT} {way}"]
    assert said(read(app, ports=["23792:2379"])) == [LEFT_OUT]
    app = {"environment": {"STORE": "http://host.docker.internal:23791"}}
    joins = JOINS.format("etcd")
    assert said(read(app, ports=["23791:2379"])) == [f"{LEFT_OUT} {joins}"]


def test_another_port_inside_is_pointed_out():
    said_of_port = "It connects to port 4001, but members serve clients on 2379."
    reading = read({"environment": {"STORE": "http://etcd:4001"}})
    assert said_of_port in said(reading)


def test_a_mode_goes_when_networks_come():
    reading = read({"network_mode": "bridge", "depends_on": ["etcd"]})
    assert said(reading, "network_mode") == [
        "Remove it: a service has either a mode or networks."
    ]


def test_who_had_the_members_own_network_has_that_of_its_container():
    way = "replace this with network_mode: container:shop-etcd."
    assert said(read({"network_mode": "service:etcd"})) == [
        f"{LEFT_OUT} It shared the network of etcd: {way}"
    ]


def test_a_container_reaches_processes_on_the_network_of_their_machine():
    reading = read(
        {"depends_on": ["etcd"]}, capabilities=PROCESS_HOST, ports=["23791:2379"]
    )
    way = "With network_mode: host it reaches the cluster at http://127.0.0.1:23791."
    assert said(reading) == [f"{LEFT_OUT} {way}"]
    assert reading.apps == ()
