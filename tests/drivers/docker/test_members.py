"""Members as containers on a real engine: configuration and errors."""

import json
import socket
import threading
import urllib.error
import urllib.request
from contextlib import suppress

import pytest

from clusters.core.errors import BackendError
from clusters.core.observed import RunState
from tests.drivers.docker_world import REPOSITORY, docker_world, flags
from tests.up.panels import until

pytestmark = pytest.mark.real


@pytest.fixture(params=["old", "new"])
def world(request):
    with docker_world(request.param) as world:
        yield world


def fetch_json(launch, path, question=None):
    """Return the JSON response of the member's client port, once it serves."""
    url = f"http://127.0.0.1:{launch.client_port}{path}"

    def fetch():
        with suppress(OSError), urllib.request.urlopen(url, question, 10) as answer:
            return json.load(answer)
        return None

    return until(fetch, holds=lambda answer: answer is not None)


def get_error(method, *args):
    with pytest.raises(BackendError) as caught:
        method(*args)
    return caught.value


@pytest.mark.parametrize("version", ["3.4.23", "3.5.1", "3.5.36", "3.6.17", "3.7.4"])
def test_every_etcd_version_runs_confined(world, version):
    image = f"{REPOSITORY}:v{version}"
    launch = world.launch(image=image, version=version)
    world.run(launch)
    assert fetch_json(launch, "/version")["etcdserver"] == version
    assert fetch_json(launch, "/health")["health"] == "true"
    assert world.raw.inspect_image(image)["Config"].get("User", "") == ""


def test_container_is_confined_and_publishes_its_ports(world):
    launch = world.launch()
    seen = world.raw.inspect_container(world.run(launch).id)
    host = seen["HostConfig"]
    assert host["ReadonlyRootfs"] is True
    assert host["Privileged"] is False
    assert host["CapDrop"] == ["ALL"]
    assert host["SecurityOpt"] == ["no-new-privileges"]
    assert host["PidsLimit"] == 4096
    assert host["Binds"] is None
    assert "noexec" in host["Tmpfs"]["/tmp"]
    assert host["LogConfig"]["Config"] == {"max-size": "10m", "max-file": "3"}
    assert seen["NetworkSettings"]["Ports"] == {
        "2379/tcp": [{"HostIp": "127.0.0.1", "HostPort": str(launch.client_port)}],
        "2380/tcp": [{"HostIp": "127.0.0.1", "HostPort": str(launch.peer_port)}],
    }
    (mount,) = seen["Mounts"]
    assert (mount["Type"], mount["Name"]) == ("volume", launch.volume)
    assert mount["Destination"] == world.driver.data_dir(launch.volume)


def test_container_has_its_names_and_labels(world):
    launch = world.launch()
    found = world.run(launch)
    seen = world.raw.inspect_container(found.id)
    assert seen["Config"]["Hostname"] == "etcd1"
    assert seen["Config"]["Cmd"] == ["/usr/local/bin/etcd", *launch.flags]
    assert "etcd1" in seen["NetworkSettings"]["Networks"][launch.network]["Aliases"]
    assert launch.labels.items() <= found.labels.items()
    assert (found.state, found.networks) == (RunState.RUNNING, (launch.network,))
    assert (found.restart_policy, found.exit_code) == ("no", None)
    assert found.started_at.startswith("20")


def test_three_members_find_one_another_by_name(world):
    names = ("etcd1", "etcd2", "etcd3")
    launches = [
        world.launch(name, flags=flags(name, *(n for n in names if n != name)))
        for name in names
    ]
    for instance in [world.create(launch) for launch in launches]:
        world.driver.start_instance(instance.id)
    assert [fetch_json(launch, "/health")["health"] for launch in launches] == [
        "true"
    ] * 3
    question = b'{"linearizable": true}'
    members = fetch_json(launches[0], "/v3/cluster/member/list", question)["members"]
    assert {f"{int(m['ID']):x} {m['name']}" for m in members} == {
        "ade526d28b1f92f7 etcd1",
        "d282ac2ce600c1ce etcd2",
        "bd388e7810915853 etcd3",
    }


def test_image_entrypoint_is_ignored(world):
    box = world.foreign_container()
    reference = f"{world.name}/etcd:v3.6.17"
    world.images.add(reference)
    change = 'ENTRYPOINT ["/usr/local/bin/etcdctl"]'
    world.raw.commit(box, f"{world.name}/etcd", tag="v3.6.17", changes=change)
    launch = world.launch(image=reference)
    world.run(launch)
    assert fetch_json(launch, "/health")["health"] == "true"


def test_anonymous_volume_is_removed_with_the_container(world):
    box = world.foreign_container()
    reference = f"{world.name}/etcd:v3.6.17"
    world.images.add(reference)
    world.raw.commit(box, f"{world.name}/etcd", tag="v3.6.17", changes="VOLUME /extra")
    launch = world.launch(image=reference)
    instance = world.run(launch)
    mounts = world.raw.inspect_container(instance.id)["Mounts"]
    (extra,) = (m["Name"] for m in mounts if m["Destination"] == "/extra")
    world.driver.remove_instance(instance.id)
    assert world.driver.find_volume(extra) is None
    assert world.driver.find_volume(launch.volume) is not None


def test_data_outlives_the_container(world):
    launch = world.launch()
    instance = world.run(launch)
    first = fetch_json(launch, "/health")
    world.driver.remove_instance(instance.id)
    world.driver.create_instance(launch)
    world.driver.start_instance(world.driver.find_instance(launch.name).id)
    assert fetch_json(launch, "/health") == first
    log = "\n".join(world.driver.log_tail(launch.name, 1000))
    assert '"initial-advertise-peer-urls"' in log
    assert '"added member"' not in log


def test_member_without_its_volume_is_not_recreated(world):
    launch = world.launch()
    world.driver.create_network(launch.network, world.labels)
    assert get_error(world.driver.create_instance, launch).code == "volume_missing"
    assert world.driver.find_instance(launch.name) is None
    assert world.driver.find_volume(launch.volume) is None


def test_start_and_remove_are_idempotent(world):
    instance = world.run(world.launch())
    world.driver.start_instance(instance.id)
    for _ in range(2):
        world.driver.remove_instance(instance.id)
    assert world.driver.find_instance(instance.name) is None


def test_restart_policy_is_off_until_set(world):
    instance = world.create(world.launch())
    assert world.driver.find_instance(instance.name).restart_policy == "no"
    world.driver.set_restart_policy(instance.id)
    found = world.driver.find_instance(instance.name)
    assert found.restart_policy == "unless-stopped"


def test_exited_member_reports_exit_code_and_log(world):
    launch = world.launch(flags=("--no-such-flag",))
    instance = world.run(launch)
    world.raw.wait(instance.id, timeout=60)
    found = world.driver.find_instance(launch.name)
    assert (found.state, found.exit_code) == (RunState.EXITED, 2)
    (listed,) = world.driver.find_all(world.name)
    assert (listed.state, listed.exit_code) == (RunState.EXITED, 2)
    log = world.driver.log_tail(launch.name, 5)
    assert 0 < len(log) <= 5
    assert any(
        "no-such-flag" in line for line in world.driver.log_tail(launch.name, 99)
    )


def test_a_paused_member_still_counts_as_running(world):
    instance = world.run(world.launch())
    world.raw.pause(instance.id)
    assert world.driver.find_instance(instance.name).state == RunState.RUNNING
    world.raw.unpause(instance.id)


def test_log_of_a_missing_member_is_empty(world):
    assert world.driver.log_tail(f"{world.name}-none", 10) == ()


def test_foreign_container_is_rejected_and_left_alone(world):
    launch = world.launch()
    theirs = world.foreign_container(launch.name)
    error = get_error(world.create, launch)
    assert error.code == "name_taken"
    assert launch.name in str(error.text)
    assert world.driver.find_instance(launch.name).id == theirs
    assert not world.driver.find_instance(launch.name).belongs_to(
        world.name, world.name
    )
    assert world.driver.find_all(world.name) == ()


def test_missing_image_error_lists_available_images(world):
    launch = world.launch(image=f"{REPOSITORY}:v3.6.99")
    error = get_error(world.create, launch)
    assert error.code == "image_not_found"
    assert f"{REPOSITORY}:v3.6.99" in str(error.text)
    assert f"{REPOSITORY}:v3.6.17" in str(error.text)
    assert world.driver.find_instance(launch.name) is None


def test_port_taken_by_a_foreign_process_is_reported(world):
    launch = world.launch()
    instance = world.create(launch)
    with socket.create_server(("127.0.0.1", launch.peer_port)):
        error = get_error(world.driver.start_instance, instance.id)
    assert error.code == "port_in_use"
    assert str(launch.peer_port) in str(error.text)
    assert error.advice
    world.driver.start_instance(instance.id)
    assert world.driver.find_instance(launch.name).state == RunState.RUNNING


def test_port_taken_by_another_member_is_reported(world):
    first = world.launch("etcd1")
    world.run(first)
    second = world.launch("etcd2", client_port=first.client_port)
    error = get_error(world.run, second)
    assert error.code == "port_in_use"
    assert str(first.client_port) in str(error.text)


def test_nonlocal_bind_address_is_reported(world):
    error = get_error(world.run, world.launch(bind_address="203.0.113.7"))
    assert error.code == "address_not_here"
    assert "203.0.113.7" in str(error.text)


def test_image_without_etcd_is_reported(world):
    box = world.raw.import_image_from_data(
        bytes(10240), repository=f"{world.name}/etcd", tag="v1.0.0"
    )
    assert "error" not in box
    reference = f"{world.name}/etcd:v1.0.0"
    world.images.add(reference)
    error = get_error(world.run, world.launch(image=reference))
    assert error.code == "image_without_etcd"


@pytest.mark.parametrize("network", ["host", "none", "bridge", "container:abc"])
def test_special_network_modes_are_rejected(world, network):
    error = get_error(world.driver.create_instance, world.launch(network=network))
    assert error.code == "network_invalid"


def test_host_folder_is_never_mounted(world):
    error = get_error(world.driver.create_instance, world.launch(volume="/etc"))
    assert error.code == "volume_invalid"


def test_members_are_created_and_started_concurrently(world):
    launches = [world.launch(f"etcd{number}") for number in range(1, 5)]
    world.driver.create_network(launches[0].network, world.labels)
    failures = []

    def bring_up(launch):
        try:
            world.driver.create_volume(launch.volume, world.labels)
            world.driver.create_instance(launch)
            found = world.driver.find_instance(launch.name)
            world.driver.start_instance(found.id)
        except BackendError as error:
            failures.append(error)

    threads = [threading.Thread(target=bring_up, args=(one,)) for one in launches]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert failures == []
    states = {found.state for found in world.driver.find_all(world.name)}
    assert states == {RunState.RUNNING}
