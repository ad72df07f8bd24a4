"""Machines are destroyed, and only `repair` or the scripts of diagnose are run."""

import pytest

from clusters.core.external.data_scripts import as_file_name
from tests.clients.installed_etcd import HOST_PATH, InstalledEtcd
from tests.clients.kubernetes import api_server
from tests.clients.patroni import assert_setting_reaches_all, patroni
from tests.clients.repair_by_hand import ByHand
from tests.engine.repair.repair_runs import (
    Operator,
    heal,
    kill,
    partition,
    start,
    wipe,
    write_behind_partition,
)
from tests.external_repair import assert_three_voters
from tests.machines.private import start_machines
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


@pytest.fixture
def operator(installer, line, tmp_path):
    kind = "docker" if installer == "kubeadm" else "systemd"
    with start_machines(kind, 3) as machines:
        etcd = InstalledEtcd(machines, installer, line, tmp_path)
        yield Operator(etcd, machines, tmp_path)


@pytest.fixture
def etcd(operator):
    return operator.etcd


def destroy(members):
    for member in members:
        member.machine.destroy()


def by_command(operator, lost):
    operator.reinstall(*lost)
    operator.repair(operator.etcd.members)
    assert_three_voters(operator.etcd)


def by_hand(operator, lost):
    """Repeat the scripts that change the cluster."""
    hand = ByHand(operator.etcd, operator.folder)
    survivor, *_ = (member for member in operator.etcd.members if member not in lost)
    if len(lost) == 1:
        hand.print_steps("remove")
        script = hand.find_script("restart", lost[0])
        said = survivor.machine.run("bash 2>&1", stdin=script, check=False)
        assert f"Run this on {lost[0].name}" in said
        (remover,) = (s["member"] for s in hand.steps["remove"])
        hand.run("remove", *[m for m in operator.etcd.members if m.name == remover] * 2)
    else:
        hand.print_steps("restore")
        hand.run("look", survivor)
        hand.save_and_keep_all(survivor)
        hand.run("stop", survivor)
        hand.assert_refused("restore", survivor, "Not compared")
        hand.exports["lost"] = export_lost(hand, lost)
        for step in ("restore", "restore", "verify", "alarms"):
            hand.run(step, survivor)
    operator.reinstall(*lost)
    hand.run("join", *(member for member in lost for _ in range(2)))
    assert_three_voters(operator.etcd)


def export_lost(hand, lost):
    """Without a quorum, a cluster with a password does not list its members."""
    names = {script["member"] for script in hand.steps["join"]}
    words = (m.name if m.name in names else as_file_name(m.url) for m in lost)
    return f"export LOST={','.join(words)}"


@pytest.mark.parametrize(
    ("installer", "line", "repair"),
    [("autobase", "3.5", by_command), ("debian", "3.4", by_hand)],
)
def test_patroni_keeps_its_primary_and_settings(operator, etcd, repair):
    section, files = {"hosts": [url.partition("//")[2] for url in etcd.urls]}, []
    if etcd.files:
        etcd.enable_auth()
        files = [etcd.files.ca, etcd.files.certificate, etcd.files.key]
        section |= {"cacert": "ca.crt", "cert": "client.crt", "key": "client.key"}
        section |= {
            "protocol": "https",
            "username": "root",
            "password": etcd.login["password"],
        }
    with patroni(section, files) as nodes:

        def change_setting(value):
            with nodes[0].connect() as primary, nodes[1].connect() as replica:
                postgres = list(zip(nodes, (primary, replica), strict=True))
                assert_setting_reaches_all(postgres, value)

        destroy(etcd.members[:1])
        repair(operator, etcd.members[:1])
        change_setting("7MB")
        destroy(etcd.members[1:])
        repair(operator, etcd.members[1:])
        assert "7MB" in etcd.etcdctl("get", "/service/shop/config")
        if etcd.login:
            for node in reversed(nodes):
                node.stop()
            for node in nodes:
                node.start()
        for node in nodes:
            node.await_role(node.name)
        change_setting("9MB")


@pytest.mark.parametrize(
    ("installer", "line", "repair"),
    [
        ("kubeadm", "3.6", by_command),
        ("kubeadm", "3.5", by_hand),
        ("kubespray", "3.7", by_hand),
    ],
)
def test_kubernetes_keeps_every_object(operator, etcd, tmp_path, repair):
    if etcd.installer == "kubeadm":
        etcd.enable_auth()
        etcd.login = {}  # the certificate names the user
    flags = [
        f"--etcd-servers={','.join(etcd.urls)}",
        f"--etcd-cafile={etcd.files.ca}",
        f"--etcd-certfile={etcd.files.certificate}",
        f"--etcd-keyfile={etcd.files.key}",
    ]
    with api_server(tmp_path / "before", flags) as kubernetes:
        names = kubernetes.create("first", 20)
        destroy(etcd.members[:1])
        repair(operator, etcd.members[:1])
        names |= kubernetes.create("second", 20)
        before = until(kubernetes.listed)
        assert before.keys() == names
        destroy(etcd.members[1:])
    repair(operator, etcd.members[1:])
    with api_server(tmp_path / "after", flags) as kubernetes:
        assert until(kubernetes.listed) == before
        (name,) = kubernetes.create("third", 1)
        assert until(kubernetes.listed)[name] > 10**9
    if etcd.installer == "kubeadm":
        assert etcd.members[0].machine.succeeds(f"ls {HOST_PATH}/before-*/snap/db")


SETUPS = pytest.mark.parametrize(
    ("installer", "line"), [("debian", "3.6"), ("autobase", "3.5")]
)


@SETUPS
def test_members_that_return_are_kept_off_or_compared(operator, etcd):
    m1, m2, m3 = etcd.members
    if etcd.files:
        etcd.enable_auth()
    operator.write("/before/", 3)
    partition(m1, m2, m3)
    write_behind_partition(operator, m2, "/behind/", 4)
    hand = ByHand(etcd, operator.folder)
    hand.print_steps("restore")
    hand.save_and_keep_all(m1)
    hand.run("stop", m1)
    m1.machine.reboot()
    assert not m1.machine.succeeds("systemctl is-active etcd")
    hand.exports["lost"] = export_lost(hand, [m2, m3])
    hand.run("restore", m1)
    hand.run("verify", m1)
    heal(m2, m3)
    hand.assert_refused("stop", m2, "has a quorum")
    hand.assert_refused("join", m2, "Save this data")
    hand.run("save", m2, m3)
    best, restored = hand.compare(m1, m2, m3)
    assert "/behind/" in restored["losses"][0]
    hand.choose(best)
    hand.assert_refused("join", m2, "may be its only copy")
    operator.assert_nothing_lost(m2, m3)

    hand.choose(restored)
    operator.give_up("/behind/")
    for step in ("stop", "join"):
        hand.run(step, m2, m3)
    hand.assert_refused("stop", m2, "has a quorum")
    m2.machine.reboot()
    assert_three_voters(etcd)
    operator.assert_nothing_lost()


@SETUPS
def test_the_only_copy_is_neither_restarted_nor_replaced(operator, etcd):
    members = m1, m2, m3 = etcd.members
    operator.write("/config/", 10)
    operator.write("/orders/", 3)
    kill(*members)
    wipe(m1, m2)
    start(m1, m2)
    operator.write("/config/", 10, m1)
    operator.write("/other/", 5, m1)
    hand = ByHand(etcd, operator.folder)
    hand.print_steps("restart")
    hand.run("save", m3)
    hand.choose(next(o for o in hand.compare(m3) if o["keep"].endswith("m3.data")))
    for step in ("restart", "stop"):
        hand.assert_refused(step, m3, "--keep=m3")

    hand.print_steps("restore", "--keep=m3")
    assert "start" not in hand.steps
    hand.run("save", *members)
    hand.choose(next(o for o in hand.compare(*members) if " m3:keep:" in o["command"]))
    operator.write("/other/late", 1, m1)
    hand.assert_refused("stop", m1, "It has writes after")
    hand.run("save", m1, m2)
    hand.choose(next(o for o in hand.compare(*members) if " m3:keep:" in o["command"]))
    hand.run("stop", *members)
    hand.run("restore", m3)
    hand.run("verify", m3)
    hand.run("join", m1, m2)
    operator.give_up("/other/")
    operator.assert_nothing_lost()
