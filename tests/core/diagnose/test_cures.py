"""The cures of a report: each once, in the installer's syntax, and connected."""

from dataclasses import replace

import pytest
import yaml

from clusters.core.advice.evidence import History
from clusters.core.advice.space import judge_space
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.advice.space_risks import judge_compaction
from clusters.core.diagnose.cures import for_installer, list_cures_once
from clusters.core.diagnose.option_syntax import describe_options
from clusters.core.diagnose.report import Report
from clusters.core.health.space_commands import SpaceCommands, space_commands
from clusters.core.repair.restore_targets import INSTALLERS, OTHER
from clusters.core.text import NOTHING

pytestmark = pytest.mark.quick
MB = 1024**2
OPTIONS = {"quota_backend_bytes": "8589934592", "enable_grpc_gateway": "true"}
PAIRS = ["quota-backend-bytes=8589934592", "enable-grpc-gateway=true"]
VARIABLES = ("ETCD_QUOTA_BACKEND_BYTES=8589934592", "ETCD_ENABLE_GRPC_GATEWAY=true")
FULL = SpaceFacts(
    name="",
    now=0,
    size=8 * MB,
    in_use=8 * MB,
    quota=8 * MB,
    has_alarm=True,
    is_compacted=True,
    is_managed=False,
    may_maintain=False,
)


def load(step):
    return yaml.safe_load("\n".join(step.commands))


@pytest.mark.parametrize(
    ("installer", "file"),
    [
        ("debian", "/etc/default/etcd"),
        ("kubespray", "/etc/etcd.env"),
        ("autobase", "/etc/etcd/etcd.conf"),
    ],
)
def test_a_unit_takes_variables(installer, file):
    step = describe_options(installer, OPTIONS)[0]
    assert step.commands == VARIABLES
    assert f"in {file}," in str(step.text)
    assert "“systemctl restart --no-block etcd”" in str(step.text)


@pytest.mark.parametrize(("name", "unit"), [("k3s", "k3s"), ("rke2", "rke2-server")])
def test_k3s_and_rke2_take_a_list_in_their_own_file(name, unit):
    (step,) = describe_options(name, OPTIONS)
    assert load(step) == {"etcd-arg": PAIRS}
    assert f"/etc/rancher/{name}/config.yaml" in str(step.text)
    assert f"--no-block {unit}”" in str(step.text)


def test_kubeadm_and_kubespray_keep_the_options_for_upgrades():
    pod, kept = describe_options("kubeadm", OPTIONS)
    assert "/etc/kubernetes/manifests/etcd.yaml" in str(pod.text)
    assert load(pod) == [f"--{pair}" for pair in PAIRS]
    assert load(kept) == [
        {"name": "quota-backend-bytes", "value": "8589934592"},
        {"name": "enable-grpc-gateway", "value": "true"},
    ]
    assert load(describe_options("kubespray", OPTIONS)[1]) == {
        "etcd_quota_backend_bytes": "8589934592",
        "etcd_extra_vars": {"ETCD_ENABLE_GRPC_GATEWAY": "true"},
    }


@pytest.mark.parametrize("installer", ["", OTHER])
def test_without_an_installer_all_three_forms_are_named(installer):
    (step,) = describe_options(installer, OPTIONS)
    forms = (f"--{PAIRS[0]}", VARIABLES[0], "quota-backend-bytes: 8589934592")
    assert all(form in str(step.text) for form in (*forms, "--installer"))
    assert step.commands == ()


@pytest.mark.parametrize("installer", sorted(INSTALLERS.keys() - {OTHER}))
def test_the_alarm_is_disarmed_right_after_the_restart(installer):
    report = Report(summary=NOTHING, findings=(judge_space(FULL),))
    first, second, *_ = for_installer(report, installer).findings[0].remedies
    assert str(first.text).startswith("Raise the quota to 16")
    assert "--quota-backend-bytes" not in str(first.text)
    assert str(16 * MB) in first.commands[-1]
    assert second.commands == ("etcdctl alarm disarm",)


def test_a_cure_is_listed_once_whatever_its_wording():
    history = History(oldest=1, revision=5000, read_at=0, since=0, revision_since=0)
    shortage, risk = judge_space(FULL), judge_compaction(FULL, history)
    reworded = tuple(replace(one, text=NOTHING) for one in risk.remedies[:-1])
    first, second = list_cures_once([shortage, replace(risk, remedies=reworded)])
    assert first == shortage
    assert [str(one.text) for one in second.remedies] == [
        "The cure above resolves this too."
    ]


@pytest.mark.parametrize("revision", [0, 7])
@pytest.mark.parametrize(("size", "alarm"), [(8, True), (1, True), (7, False)])
def test_stored_commands_are_split_into_their_steps(revision, size, alarm):
    facts = replace(FULL, size=size * MB, has_alarm=alarm)
    built = space_commands(facts, revision, "etcdctl")
    assert SpaceCommands.from_stored(list(built.lines), has_alarm=alarm) == built
