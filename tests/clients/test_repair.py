"""One machine and then two are destroyed, and only the scripts of diagnose are run."""

import json
import shlex

import pytest

from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.restore_targets import RestoreTarget
from tests.clients.installed_etcd import InstalledEtcd
from tests.clients.kubernetes import api_server
from tests.clients.patroni import assert_setting_reaches_all, patroni
from tests.diagnose import connection_flags, run_diagnose
from tests.external_repair import assert_three_voters, login_variables, survey
from tests.machines.private import start_machines
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


@pytest.fixture
def etcd(installer, line, tmp_path):
    with start_machines("systemd", 3) as machines:
        yield InstalledEtcd(machines, installer, line, tmp_path)


def printed_steps(etcd, lost):
    """The other members need a few seconds to notice a power cut."""
    expected = '"remove"' if len(lost) == 1 else '"restore"'
    done = until(
        lambda: run_diagnose(
            "--json", f"--installer={etcd.installer}", *connection_flags(etcd)
        ),
        60,
        holds=lambda done: expected in done.stdout,
    )
    (found,) = json.loads(done.stdout)["repairs"]
    return found["steps"]


def destroy(members):
    for member in members:
        member.machine.destroy()


def repair(etcd, lost):
    """Paste each script into a shell, and repeat those that change the cluster."""
    variables = shlex.join(f"{k}={v}" for k, v in login_variables(etcd).items())
    for step in printed_steps(etcd, lost):
        for script in step["scripts"]:
            (member,) = (m for m in etcd.members if script["member"] in {m.name, m.url})
            if step["name"] == "join":
                member.machine.power_on()
                etcd.install(member)
            elif step["name"] == "restart":
                healthy = etcd.members[-1].machine
                said = healthy.run("bash 2>&1", stdin=script["text"], check=False)
                assert f"Run this on {member.name}" in said
                continue
            elif member in lost:
                continue
            for _ in range(2 if step["name"] in {"remove", "restore", "join"} else 1):
                member.machine.run(f"cd; env {variables} bash", stdin=script["text"])
    assert_three_voters(etcd)


@pytest.mark.parametrize(
    ("installer", "line"), [("autobase", "3.5"), ("debian", "3.4")]
)
def test_patroni_keeps_its_primary_and_settings(etcd):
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
        repair(etcd, etcd.members[:1])
        change_setting("7MB")
        destroy(etcd.members[1:])
        repair(etcd, etcd.members[1:])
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
    ("installer", "line"), [("kubeadm", "3.6"), ("kubespray", "3.7")]
)
def test_kubernetes_keeps_every_object(etcd, tmp_path):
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
        repair(etcd, etcd.members[:1])
        names |= kubernetes.create("second", 20)
        before = until(kubernetes.listed)
        assert before.keys() == names
        destroy(etcd.members[1:])
    repair(etcd, etcd.members[1:])
    with api_server(tmp_path / "after", flags) as kubernetes:
        assert until(kubernetes.listed) == before
        (name,) = kubernetes.create("third", 1)
        assert until(kubernetes.listed)[name] > 10**9


@pytest.mark.parametrize(("installer", "line"), [("debian", "3.6")])
def test_old_member_stays_off_across_a_reboot_until_it_joins(etcd):
    machines = {member.name: member.machine for member in etcd.members}
    chosen, old, _ = machines
    plan = QuorumRepair(survey(etcd), RestoreTarget.parse("debian", ""), [chosen])
    steps = {step.name: step.scripts for step in plan.steps()}

    def run(*names):
        for script in (script for name in names for script in steps[name]):
            machines[script.member].run("cd; bash", stdin=script.text)

    run("save", "keep-off")
    machines[old].reboot()
    assert machines[old].run("systemctl is-active etcd || :").strip() == "inactive"
    machines[chosen].run("systemctl stop etcd")
    run("compare", "restore", "verify", "alarms", "join")
    machines[old].reboot()
    assert_three_voters(etcd)
