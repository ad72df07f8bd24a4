"""Network error messages of each Docker Engine version, and of two real engines."""

import socket

import docker.errors
import pytest

from clusters.core.errors import BackendError
from clusters.drivers.docker.api_errors import translate_api_error
from tests.drivers.docker_world import docker_world

STARTING = (
    "driver failed programming external connectivity on endpoint shop-etcd1 (52): "
)
SETTING_UP = f"failed to set up container networking: {STARTING}"
PROXY = "Error starting userland proxy: "
BUSY = "address already in use"
TAKEN = "Port 23790 of 127.0.0.1 is already in use."
FOREIGN = "203.0.113.7 is not an address of the engine's machine."
OUTSIDE = "The fixed address is not available on the network: "


@pytest.fixture(params=["old", "new"])
def world(request):
    with docker_world(request.param) as world:
        yield world


def translate_error(message):
    return translate_api_error(docker.errors.APIError("500", explanation=message))


def get_error(method, *args):
    with pytest.raises(BackendError) as caught:
        method(*args)
    return caught.value


@pytest.mark.parametrize(
    ("engine", "words"),
    [
        ("20.10 to 26", f"{PROXY}listen tcp4 127.0.0.1:23790: bind: {{}}"),
        ("20.10 to 26 without a proxy", "listen tcp4 127.0.0.1:23790: bind: {}"),
        (
            "27",
            (
                f"failed to bind port 127.0.0.1:23790/tcp: {PROXY}"
                "listen tcp4 127.0.0.1:23790: bind: {}"
            ),
        ),
        ("28", "failed to bind host port for 127.0.0.1:23790:172.18.0.2:2379/tcp: {}"),
        (
            "28, IPv6 within",
            "failed to bind host port for 127.0.0.1:23790:[fd00::2]:2379/tcp: {}",
        ),
        ("29", "failed to bind host port 127.0.0.1:23790/tcp: {}"),
    ],
)
def test_port_errors_name_the_host_port(engine, words):
    before = SETTING_UP if engine >= "28" else STARTING
    busy = translate_error(before + words.format("address already in use"))
    assert (busy.code, str(busy.text)) == ("port_in_use", TAKEN)
    away = words.format("cannot assign requested address")
    foreign = translate_error(before + away.replace("127.0.0.1", "203.0.113.7"))
    assert (foreign.code, str(foreign.text)) == ("address_not_here", FOREIGN)


@pytest.mark.parametrize(
    ("words", "address"),
    [
        ("Bind for ::1:23790 failed: port is already allocated", "::1"),
        ("Bind for :::23790 failed: port is already allocated", "::"),
        ("Bind for 0.0.0.0:23790 failed: port is already allocated", "0.0.0.0"),
        (f"{PROXY}listen tcp6 [::1]:23790: bind: address already in use", "[::1]"),
        (
            "failed to bind host port for [::1]:23790:172.18.0.2:2379/tcp: " + BUSY,
            "[::1]",
        ),
        (
            "failed to bind host port for [::1]:23790:[fd00::2]:2379/tcp: " + BUSY,
            "[::1]",
        ),
        ("failed to bind host port [::1]:23790/tcp: address already in use", "[::1]"),
    ],
)
def test_ipv6_address_is_parsed_in_every_format(words, address):
    text = str(translate_error(f"{STARTING}{words}").text)
    assert text == f"Port 23790 of {address} is already in use."


@pytest.mark.parametrize("kind", ["TCP", "tcp"])
def test_port_error_without_a_port_number_is_recognized(kind):
    words = f"{SETTING_UP}failed to listen on {kind} socket: address already in use"
    assert translate_error(words).code == "port_in_use"


@pytest.mark.parametrize(
    "words",
    [
        "Invalid address 10.9.9.9: It does not belong to any of this network's subnets",
        "invalid address 10.9.9.9: It does not belong to any of this network's subnets",
        (
            "invalid endpoint settings:\nno configured subnet or ip-range contain the"
            " IP address 10.9.9.9"
        ),
        (
            "invalid endpoint settings:\nno configured subnet contains IP address"
            " 10.9.9.9"
        ),
    ],
)
def test_a_fixed_address_outside_the_subnet_is_named(words):
    error = translate_error(words)
    assert error.code == "address_not_on_network"
    assert str(error.text).startswith(OUTSIDE)
    assert "10.9.9.9" in str(error.text)


@pytest.mark.real
def test_real_engine_error_names_the_host_port(world):
    launch = world.launch()
    instance = world.create(launch)
    with socket.create_server(("127.0.0.1", launch.client_port)):
        error = get_error(world.driver.start_instance, instance.id)
    assert str(error.text) == (
        f"Port {launch.client_port} of 127.0.0.1 is already in use."
    )
    foreign = world.launch("etcd2", bind_address="203.0.113.7")
    assert str(get_error(world.run, foreign).text) == FOREIGN


@pytest.mark.real
def test_real_engine_rejects_an_address_outside_the_subnet(world):
    launch = world.launch(address="10.254.1.9")
    subnet = "10.253.77.0/24"
    world.driver.create_network(launch.network, world.labels, subnet)
    error = get_error(world.run, launch)
    assert error.code == "address_not_on_network"
    assert "10.254.1.9" in str(error.text)


@pytest.mark.real
def test_real_engine_reports_a_full_network(world):
    first, second = world.launch(), world.launch("etcd2")
    world.driver.create_network(first.network, world.labels, "10.253.78.0/30")
    world.run(first)
    assert get_error(world.run, second).code == "network_full"
