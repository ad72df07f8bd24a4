"""The steps for a lost member and a lost quorum."""

import re
import subprocess
from dataclasses import replace

import pytest

from clusters.core.errors import SpecError
from clusters.core.external.client_scripts import defragment_script, quorum_script
from clusters.core.external.conflict_steps import conflict_steps
from clusters.core.external.member_repair import MemberRejoin, MemberRepair
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.repair_machines import Machines
from clusters.core.external.snapshots import OPENSHIFT
from clusters.core.repair import remote_scripts
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_commands import ManualRestore
from clusters.core.repair.restore_targets import INSTALLERS, RestoreTarget
from tests.core.repair.test_restore_commands import SOURCE, member

pytestmark = pytest.mark.quick
SEEN = RepairSource(
    members=(member(1, "a"), member(2, "it's"), member(3, "c")),
    answering={"1f": 7, "3f": 9},
    endpoints=("https://10.0.0.1:2379", "https://10.0.0.3:2379"),
    cluster_id="1",
)
DEBIAN = RestoreTarget.parse("debian", "")
SELF_MANAGED = ("k3s", "rke2", "talos")
SCRIPTED = [name for name in INSTALLERS if name not in SELF_MANAGED]
# These steps only read the data, and write to the working directory.
INSPECTION = ("look", "save", "compare", "apply-wal")
POD = """\
spec:
  containers:
  - command:
    - etcd
    - --data-dir={data_dir}
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
    - mountPath: /etc/kubernetes/pki/etcd
      name: etcd-certs
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki/etcd
      type: DirectoryOrCreate
    name: etcd-certs
  - hostPath:
      path: /srv/restored
      type: DirectoryOrCreate
    name: etcd-data
"""


def scripts(procedure):
    return {
        one.name: {s.member: s.text for s in one.scripts} for one in procedure.steps()
    }


def all_text(*procedures):
    return "\n".join(
        s.text for p in procedures for one in p.steps() for s in one.scripts
    )


def descriptions(procedure):
    return {step.name: str(step.description) for step in procedure.steps()}


def repair_steps(installer, seen=SEEN):
    """Return the steps of every kind of repair."""
    target = RestoreTarget.parse(installer, "")
    unstarted = replace(seen, members=(*seen.members, member(4, "")))
    learner = replace(
        seen, members=(member(1, "a", is_learner=True), *seen.members[1:])
    )
    procedures = (
        MemberRepair(seen, target, "it's"),
        MemberRepair(replace(seen, is_full=True), target, "it's"),
        MemberRepair(learner, target, "a"),
        MemberRejoin(seen, target, "https://10.0.0.9:2379"),
        QuorumRepair(seen, target),
        QuorumRepair(seen, target, keep="it's"),
        QuorumRepair(unstarted, target),
        QuorumRepair(replace(seen, members=()), target),
    )
    steps = [step for one in procedures for step in one.steps()]
    return [*steps, *conflict_steps(Machines(seen, target))]


def run_shell(script):
    return subprocess.check_output(["/bin/sh", "-c", script], text=True)


def check_syntax(texts):
    for text in set(texts):
        for shell in ("sh", "bash"):
            subprocess.run([shell, "-n"], input=text, text=True, check=True)


@pytest.mark.parametrize("installer", INSTALLERS)
def test_scripts_are_valid_shell_and_remove_no_files(installer):
    restore = ManualRestore(SOURCE, RestoreTarget.parse(installer, ""), ["a"])
    steps = (*repair_steps(installer), *restore.steps())
    texts = [script.text for step in steps for script in step.scripts]
    check_syntax(texts)
    assert "rm" not in "\n".join(texts).split()


@pytest.mark.parametrize("installer", INSTALLERS)
def test_scripts_of_the_repair_command_are_valid_shell(installer):
    machine = Machines(SEEN, RestoreTarget.parse(installer, "")).get("it's")
    remote = remote_scripts.MachineScripts(machine)
    texts = [remote_scripts.detect_script(), remote.log()]
    texts += [remote.archive(), remote.apply_wal("8:AA==", 1), remote.origin("it's.db")]
    if machine.installer.config:  # the command refuses to change any other machine
        texts += [
            remote.look(),
            *(remote.stop("1", was_running=runs) for runs in (True, False)),
            remote.start("stamp"),
            remote.set_aside("stamp"),
            remote.join("$name=https://192.0.2.1:2380"),
            remote.restore("stamp", "restored-1.db", "0" * 64, 1000),
        ]
    check_syntax(texts)


def test_survivors_are_saved_first_and_the_most_advanced_one_is_restored():
    steps = scripts(QuorumRepair(SEEN, DEBIAN))
    assert " ".join(steps) == (
        "look save compare apply-wal start quorum stop restore verify alarms join"
    )
    assert (list(steps["restore"]), list(steps["join"])) == (["c"], ["a", "it's"])


@pytest.mark.parametrize("reason", ["damaged", "given_up"])
def test_member_with_unusable_data_does_not_rank_first(reason):
    steps = scripts(QuorumRepair(replace(SEEN, **{reason: ["3f"]}), DEBIAN))
    assert "least=7\n" in steps["restore"]["a"]
    assert ("c" in steps["start"]) == (reason == "damaged")


@pytest.mark.parametrize("installer", [k for k in SCRIPTED if INSTALLERS[k].unit])
def test_unit_is_disabled_until_its_member_joins(installer):
    target, unit = RestoreTarget.parse(installer, ""), INSTALLERS[installer].unit
    disable, enable = (
        f"systemctl {verb} --quiet {unit}" for verb in ("disable", "enable")
    )
    repair = scripts(QuorumRepair(SEEN, target))
    restore = scripts(ManualRestore(SOURCE, target, ["a"]))
    for stops, starts in (
        (repair["stop"], repair["restore"] | repair["join"]),
        (restore["keep-off"], restore["join"]),
    ):
        assert stops.keys() == starts.keys()
        assert all(disable in text for text in stops.values())
        assert all(enable in text for text in starts.values())
    assert "systemctl enable" not in all_text(ManualRestore(SOURCE, target))


def test_members_that_are_not_chosen_are_stopped_and_join_afterwards():
    steps = scripts(ManualRestore(SOURCE, DEBIAN, ["1f", "a"]))
    found = [list(steps[name]) for name in ("stop", "start", "join")]
    assert found == [["a", "it's"], ["a"], ["it's"]]
    assert "10.0.0.2" not in steps["prepare"]["a"]


@pytest.mark.parametrize(
    ("installer", "chosen"), [("", ["d"]), ("", [""]), ("k3s", ["a", "c"])]
)
def test_bad_choice_is_refused(installer, chosen):
    with pytest.raises(SpecError):
        QuorumRepair(SEEN, RestoreTarget.parse(installer, ""), chosen)


@pytest.mark.parametrize(
    ("installer", "application"),
    [*((name, "") for name in SELF_MANAGED), ("", OPENSHIFT), ("debian", OPENSHIFT)],
)
def test_installers_that_no_test_runs_get_no_changing_script(installer, application):
    seen, target = (
        replace(SEEN, application=application),
        RestoreTarget.parse(installer, ""),
    )
    steps = repair_steps(installer, seen)
    assert {"save", "compare"} <= {step.name for step in steps}
    assert {step.name for step in steps if step.scripts} <= {*INSPECTION}
    text = "\n".join(script.text for step in steps for script in step.scripts)
    assert not re.search(r"systemctl (?!status|show)|member (add|remove)|\bmv ", text)
    for procedure in (QuorumRepair(seen, target), MemberRepair(seen, target, "a")):
        assert procedure.command == ""
        assert ("openshift" in scripts(procedure)) == bool(application)


def test_patroni_keeps_running_while_its_primary_accepts_writes():
    stop = descriptions(QuorumRepair(SEEN, RestoreTarget.parse("autobase", "")))["stop"]
    assert "(failsafe_mode), leave Patroni running on all nodes" in stop


@pytest.mark.parametrize(("program", "port"), [("k3s", 6443), ("rke2", 9345)])
def test_a_server_joins_with_its_token_and_the_right_port(program, port):
    join = descriptions(MemberRepair(SEEN, RestoreTarget.parse(program, ""), "a"))[
        "join"
    ]
    assert f"both “server: https://RUNNING_SERVER:{port}” and “token”" in join
    assert "wait until etcd lists the member" in join
    assert "A new machine joins by an ordinary installation" in join


@pytest.mark.parametrize("program", ["k3s", "rke2"])
def test_a_restore_names_the_chosen_server_and_starts_it(program):
    restore = ManualRestore(SOURCE, RestoreTarget.parse(program, ""), ["it's"])
    steps = descriptions(restore)
    assert " ".join(steps) == "download keep-off reset start-server join accept"
    assert "On it's, stop the service" in steps["reset"]
    assert "systemctl enable --now" in steps["start-server"]
    assert "GIVE_UP_REVISION" not in all_text(restore)


@pytest.mark.parametrize("program", ["k3s", "rke2"])
def test_an_alarm_is_disarmed_while_the_reset_runs(program):
    reset = descriptions(QuorumRepair(SEEN, RestoreTarget.parse(program, "")))["reset"]
    assert (
        "Meanwhile run “etcdctl --endpoints=https://127.0.0.1:2379 alarm disarm"
        in reset
    )


@pytest.mark.parametrize("program", ["k3s", "rke2"])
def test_a_server_is_kept_off_before_it_is_removed(program):
    steps = descriptions(MemberRepair(SEEN, RestoreTarget.parse(program, ""), "a"))
    assert list(steps) == [*INSPECTION, "restart", "keep-off", "remove", "join"]
    assert f"systemctl disable --now {INSTALLERS[program].unit}" in steps["keep-off"]


def test_rke2_shows_and_restarts_the_pod_of_etcd():
    repair = MemberRepair(SEEN, RestoreTarget.parse("rke2", ""), "a")
    assert "/var/log/pods/kube-system_etcd-" in scripts(repair)["look"]["a"]
    assert "rke2/bin/crictl" in descriptions(repair)["restart"]


@pytest.mark.parametrize(
    ("data_dir", "expected"),
    [("/var/lib/etcd", "/srv/restored"), ("/var/lib/etcd/a", "/srv/restored/a")],
)
def test_kubeadm_follows_the_host_path_of_the_volume(tmp_path, data_dir, expected):
    manifest = tmp_path / "etcd.yaml"
    manifest.write_text(POD.format(data_dir=data_dir))
    machine = Machines(SEEN, RestoreTarget.parse("kubeadm", "")).get("a")
    lines = "\n".join(machine.locate())
    assert f"config={machine.installer.config}" in lines
    lines = lines.replace(machine.installer.config, str(manifest))
    assert (
        run_shell(f'{lines}\necho "$data $wal"')
        == f"{expected} {expected}/member/wal\n"
    )


def test_a_rejected_user_shows_a_quorum():
    etcdctl = "etcdctl() { echo 'user name is empty' >&2; false; }"
    script = quorum_script(["urls=a cluster_id=1 least=9", etcdctl])
    assert "The quorum is back" in run_shell(script)


def test_reported_text_cannot_control_the_terminal_or_give_up_tls():
    odd = member(4, "\x1b[2J", client_urls=("http://plain:1", "https://a/\x1b *"))
    seen = replace(SEEN, members=(*SEEN.members, odd))
    text = all_text(QuorumRepair(seen, RestoreTarget.parse("", "/srv/{name}")))
    assert "\x1b" not in text
    assert "plain:1" not in text


def test_reported_name_cannot_lead_out_of_the_data_directory():
    seen = replace(SEEN, members=(member(1, "../etc"),))
    steps = scripts(QuorumRepair(seen, RestoreTarget.parse("", "/srv/{name}")))
    assert 'data=/srv/"${MEMBER_NAME:?' in steps["restore"]["../etc"]


@pytest.mark.parametrize(("version", "has_learners"), [("3.3.25", False), ("", True)])
def test_member_joins_as_a_learner_if_etcd_has_them(version, has_learners):
    repair = MemberRepair(replace(SEEN, version=version), DEBIAN, "a")
    assert ("--learner" in all_text(repair)) == has_learners


@pytest.mark.parametrize(
    ("listing", "disarms"),
    [("echo alarm:NOSPACE", True), ("echo alarm:CORRUPT", False), ("false", False)],
)
def test_defragmenting_disarms_only_after_a_list_without_corrupt(listing, disarms):
    stubs = f"""sleep() {{ :; }}
    etcdctl() {{ case "$1 $2" in
      "endpoint status") echo 1 ;; "alarm list") {listing} ;; *) echo "ran $*" ;;
    esac; }}"""
    out = run_shell(f"{stubs}\n{defragment_script([':'])}\ntrue")
    assert "ran defrag" in out
    assert ("ran alarm disarm" in out) == disarms
