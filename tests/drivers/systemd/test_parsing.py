"""The unit that the driver writes, and the output of systemctl and ss that it reads."""

import pytest

from clusters.core.errors import BackendError
from clusters.drivers.base import LaunchSpec
from clusters.drivers.systemd import names
from clusters.drivers.systemd.listing import parse_instances
from clusters.drivers.systemd.ports import find_owners
from clusters.drivers.systemd.shell import Output
from clusters.drivers.systemd.unit_file import format_unit


def launch(*flags):
    return LaunchSpec(
        name="a-etcd1",
        member="etcd1",
        version="3.6.17",
        image="",
        flags=flags,
        labels={},
        bind_address="127.0.0.1",
        client_port=2379,
        peer_port=2380,
        network="",
        volume="a-etcd1-data",
    )


@pytest.mark.parametrize("character", ["\r", "\0", "\x1b", "\udc80"])
def test_control_character_is_rejected_without_showing_the_value(character):
    with pytest.raises(BackendError) as raised:
        format_unit(launch(f"--discovery-password=s3cret{character}"), "id")
    assert raised.value.code == "flag_invalid"
    assert "s3cret" not in str(raised.value)


@pytest.mark.parametrize(
    "name", ["", ".tmp-a", "../a", "a b", "a\n", "-a", "a%H", "a@"]
)
def test_name_must_be_a_plain_file_name(name):
    with pytest.raises(BackendError) as raised:
        names.new_instance_id(name)
    assert raised.value.code == "name_invalid"
    assert names.name_in(f"{'0' * 24}.{name}") == ""


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ("ActiveState=deactivating", ("running", None, False)),
        ("ActiveState=inactive ExecMainCode=0", ("exited", None, False)),
        (
            "SubState=auto-restart-queued ExecMainCode=1 ExecMainStatus=2",
            ("restarting", 2, False),
        ),
        (
            "ActiveState=failed Result=oom-kill ExecMainCode=2 ExecMainStatus=9",
            ("exited", 137, True),
        ),
    ],
)
def test_state_of_a_started_unit(properties, expected):
    unit = "etcdpanel-a.service"
    lines = [f"@property {pair}" for pair in (f"Id={unit}", *properties.split())]
    (found,) = parse_instances(Output("\n".join((f"@started {unit}", *lines))))
    assert (found.state, found.exit_code, found.is_out_of_memory) == expected


LISTENERS = [
    'LISTEN 0 4096 127.0.0.1:1 0.0.0.0:* users:(("etcd",pid=7,fd=3)) ino:1',
    "LISTEN 0 4096 0.0.0.0:2 0.0.0.0:* uid:9 cgroup:/system.slice/etcd.service <->",
    "LISTEN 0 4096 *:3 *:* uid:9 ino:1 v6only:0",
    "LISTEN 0 4096 [::]:4 [::]:* ino:1 v6only:1",
    "LISTEN 0 4096 127.0.0.53%lo:5 0.0.0.0:* ino:1",
    "LISTEN 0 4096 [::ffff:127.0.0.2]:6 *:* ino:1",
]


@pytest.mark.parametrize(
    ("address", "own"),
    [
        ("127.0.0.1", {1: "etcd (pid 7)"}),
        ("127.0.0.2", {6: ""}),
        ("0.0.0.0", {1: "etcd (pid 7)", 5: "", 6: ""}),
    ],
)
def test_port_is_busy_if_a_listener_overlaps_the_address(address, own):
    everywhere = {2: "etcd.service", 3: "uid 9"}
    assert find_owners(LISTENERS, address, frozenset(range(9))) == own | everywhere
