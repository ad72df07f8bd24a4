"""The procedures by hand, as text."""

import re
import subprocess
from dataclasses import replace

import pytest

from clusters.core.errors import SpecError
from clusters.core.etcd.password_prompt import ASK_PASSWORD
from clusters.core.external.snapshots import OPENSHIFT
from clusters.core.repair.procedures import (
    compare_members,
    replace_member,
    restore_quorum,
)
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_commands import ManualRestore
from clusters.core.repair.restore_targets import INSTALLERS, RestoreTarget
from tests.core.repair.test_restore_commands import SOURCE, member

pytestmark = pytest.mark.quick
SEEN = RepairSource(
    members=(member(1, "a"), member(2, "it's"), member(3, "c")),
    answering={"1f": 7, "3f": 9},
    endpoints=("https://10.0.0.1:2379", "https://10.0.0.3:2379"),
)
DEBIAN = RestoreTarget.parse("debian", "")
SELF_MANAGED = ("k3s", "rke2", "talos")
SCRIPTED = [name for name in INSTALLERS if name not in SELF_MANAGED]
# These steps only read the data, and write to the working directory.
INSPECTION = ("ask", "look", "setup", "save", "compare", "keep")


def list_steps(procedure):
    return procedure.steps() if callable(procedure.steps) else procedure.steps


def scripts(procedure):
    return {
        o.name: {s.member: s.text for s in o.scripts} for o in list_steps(procedure)
    }


def all_text(procedure):
    return "\n".join(s.text for one in list_steps(procedure) for s in one.scripts)


def descriptions(procedure):
    return {step.name: str(step.description) for step in list_steps(procedure)}


def list_all_steps(installer, seen=SEEN):
    """Return the steps of every kind of repair."""
    target = RestoreTarget.parse(installer, "")
    unstarted = replace(seen, members=(*seen.members, member(4, "")))
    learner = replace(
        seen, members=(member(1, "a", is_learner=True), *seen.members[1:])
    )
    procedures = (
        replace_member(seen, target, "it's"),
        replace_member(replace(seen, is_full=True), target, "it's"),
        replace_member(learner, target, "a"),
        replace_member(unstarted, target, "https://10.0.0.9:2379", is_listed=False),
        restore_quorum(seen, target),
        restore_quorum(seen, target, keep="it's"),
        restore_quorum(unstarted, target),
        restore_quorum(replace(seen, members=()), target),
        compare_members(seen, target),
    )
    for one in procedures:
        assert len({step.name for step in one.steps}) == len(one.steps)
    return [step for one in procedures for step in one.steps]


@pytest.mark.parametrize("installer", INSTALLERS)
def test_scripts_are_valid_shell_and_remove_no_data(installer):
    restore = ManualRestore(SOURCE, RestoreTarget.parse(installer, ""), ["a"])
    steps = (*list_all_steps(installer), *restore.steps())
    text = "\n".join(script.text for step in steps for script in step.scripts)
    subprocess.run(["sh", "-n"], input=text, text=True, check=True)
    removed = {*re.findall(r"\brm .*", text)}
    assert removed <= {"rm -f /etc/systemd/system/*.wants/etcd.service"}


@pytest.mark.parametrize("installer", SCRIPTED)
def test_three_members_need_about_sixty_lines(installer):
    target = RestoreTarget.parse(installer, "")
    for procedure in (restore_quorum(SEEN, target), replace_member(SEEN, target, "a")):
        texts = (t for step in scripts(procedure).values() for t in {*step.values()})
        assert len("\n".join(texts).splitlines()) <= 60


def test_without_a_quorum_nothing_changes_before_asking_and_deciding():
    found = restore_quorum(SEEN, DEBIAN)
    assert " ".join(scripts(found)) == (
        "ask look setup stop save compare start restore start-restored disarm "
        "add-1 start-1 promote-1 add-2 start-2 promote-2 check"
    )
    assert "cannot reach may be such a quorum" in descriptions(found)["ask"]
    assert list(scripts(found)["restore"]) == ["c"]


@pytest.mark.parametrize("reason", ["damaged", "given_up"])
def test_member_with_unusable_data_is_neither_restored_onto_nor_started(reason):
    seen = replace(SEEN, **{reason: ["3f"]})
    assert list(scripts(restore_quorum(seen, DEBIAN))["restore"]) == ["a"]
    assert "restart" not in scripts(replace_member(seen, DEBIAN, "c"))


def test_with_a_quorum_only_that_member_is_changed():
    steps = scripts(replace_member(SEEN, DEBIAN, "it's"))
    del steps["look"]
    assert {name for step in steps.values() for name in step} == {"", "it's"}


def test_a_member_that_the_quorum_needs_is_not_stopped():
    steps = scripts(
        replace_member(replace(SEEN, members=SEEN.members[::2]), DEBIAN, "a")
    )
    assert list(steps) == ["restore"]
    assert steps["restore"][""].endswith("--keep=c")


def test_the_revision_rises_above_the_highest_one_served():
    found = restore_quorum(replace(SEEN, highest_revision=3 * 10**9), DEBIAN)
    assert "--bump-revision=5000000000 --mark-compacted" in all_text(found)


def test_etcdctl_gets_the_credentials_of_the_connection():
    seen = replace(SEEN, connection="--endpoints=a '--cacert=my ca' --user=root")
    assert scripts(restore_quorum(seen, DEBIAN))["setup"][""].startswith(
        "export ETCDCTL_CACERT='my ca'\nexport ETCDCTL_USER=root\n"
    )


def test_the_password_is_asked_for_last_and_only_with_a_user():
    seen = replace(SEEN, connection="--endpoints=a --user=root")
    assert scripts(restore_quorum(seen, DEBIAN))["setup"][""].endswith(ASK_PASSWORD)
    assert "PASSWORD" not in all_text(restore_quorum(SEEN, DEBIAN))


def test_a_member_is_promoted_by_its_name_and_not_by_its_old_address():
    text = scripts(replace_member(SEEN, DEBIAN, "c"))["promote-1"][""]
    assert "grep -F ', started, 'c', '" in text
    assert ":2380" not in text


def test_the_last_check_follows_a_new_address_also_of_an_endpoint_without_a_scheme():
    urls = [f"http://127.0.0.{n}:2379" for n in (1, 2, 3)]
    members = [
        replace(one, endpoint=url, client_urls=(url,))
        for one, url in zip(SEEN.members, urls, strict=True)
    ]
    connection = f"--endpoints={','.join(urls).replace('http://', '')} --user=root"
    seen = replace(SEEN, members=members, endpoints=urls, connection=connection)
    check = scripts(replace_member(seen, DEBIAN, "c"))["check"][""]
    script = f"CLIENT_URL_1=http://127.0.0.9:2379; echo {check}"
    shown = subprocess.check_output(["sh"], input=script, text=True)
    endpoints = f"{urls[0]},{urls[1]},http://127.0.0.9:2379"
    assert shown == f"etcdpanel diagnose --endpoints={endpoints} --user=root\n"


def test_no_two_copies_share_a_file():
    names = ("a b", "a_b", "cluster", "一", "二")
    seen = replace(SEEN, members=[member(*pair) for pair in enumerate(names, 1)])
    files = re.findall(r"-czhf (\S+)", all_text(restore_quorum(seen, DEBIAN)))
    assert len({*files, "cluster.tar.gz"}) == len(names) + 1


def test_members_that_are_not_chosen_are_kept_off_and_join_afterwards():
    steps = scripts(ManualRestore(SOURCE, DEBIAN, ["1f", "a"]))
    found = [list(steps[name]) for name in ("stop", "keep-off", "start", "start-1")]
    assert found == [["a", "it's"], ["it's"], ["a"], ["it's"]]
    assert "systemctl enable" in steps["start-1"]["it's"]
    assert "10.0.0.2" not in steps["prepare"]["a"]


@pytest.mark.parametrize(
    ("installer", "chosen"), [("", ["d"]), ("", [""]), ("k3s", ["a", "c"])]
)
def test_bad_choice_is_refused(installer, chosen):
    with pytest.raises(SpecError):
        restore_quorum(SEEN, RestoreTarget.parse(installer, ""), chosen)


@pytest.mark.parametrize(
    ("installer", "application"),
    [*((name, "") for name in SELF_MANAGED), ("", OPENSHIFT), ("debian", OPENSHIFT)],
)
def test_installers_that_no_test_runs_get_no_changing_script(installer, application):
    seen = replace(SEEN, application=application)
    target = RestoreTarget.parse(installer, "")
    steps = list_all_steps(installer, seen)
    assert {"save", "compare"} <= {step.name for step in steps}
    assert {step.name for step in steps if step.scripts} <= {*INSPECTION, "decide"}
    for procedure in (restore_quorum(seen, target), replace_member(seen, target, "a")):
        assert procedure.command == ""
        assert ("openshift" in scripts(procedure)) == bool(application)


def test_patroni_keeps_running_while_its_primary_accepts_writes():
    stop = descriptions(restore_quorum(SEEN, RestoreTarget.parse("autobase", "")))[
        "stop"
    ]
    assert "(failsafe_mode), leave Patroni running on all nodes" in stop


@pytest.mark.parametrize(("program", "port"), [("k3s", 6443), ("rke2", 9345)])
def test_a_server_joins_with_its_token_and_the_right_port(program, port):
    join = descriptions(replace_member(SEEN, RestoreTarget.parse(program, ""), "a"))[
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


@pytest.mark.parametrize("program", ["k3s", "rke2"])
def test_an_alarm_is_disarmed_while_the_reset_runs(program):
    reset = descriptions(restore_quorum(SEEN, RestoreTarget.parse(program, "")))[
        "reset"
    ]
    assert (
        "Meanwhile run “etcdctl --endpoints=https://127.0.0.1:2379 alarm disarm"
        in reset
    )


@pytest.mark.parametrize("program", ["k3s", "rke2"])
def test_a_server_is_kept_off_before_it_is_removed(program):
    steps = descriptions(replace_member(SEEN, RestoreTarget.parse(program, ""), "a"))
    assert list(steps) == [*INSPECTION, "restart", "keep-off", "remove", "join"]
    assert f"systemctl disable --now {INSTALLERS[program].unit}" in steps["keep-off"]


def test_rke2_shows_and_restarts_the_pod_of_etcd():
    repair = replace_member(SEEN, RestoreTarget.parse("rke2", ""), "a")
    assert "/var/log/pods/kube-system_etcd-" in scripts(repair)["look"]["a"]
    assert "rke2/bin/crictl" in descriptions(repair)["restart"]


def test_reported_text_cannot_control_the_terminal_or_give_up_tls():
    odd = member(4, "\x1b[2J", client_urls=("http://plain:1", "https://a/\x1b *"))
    seen = replace(SEEN, members=(*SEEN.members, odd))
    text = all_text(restore_quorum(seen, RestoreTarget.parse("", "/srv/{name}")))
    assert "\x1b" not in text
    assert "plain:1" not in text


def test_reported_name_cannot_lead_out_of_the_data_directory():
    seen = replace(SEEN, members=(member(1, "../etc"),))
    steps = scripts(restore_quorum(seen, RestoreTarget.parse("", "/srv/{name}")))
    assert 'DATA=/srv/"${MEMBER_NAME:?' in steps["setup"]["../etc"]


@pytest.mark.parametrize(("version", "has_learners"), [("3.3.25", False), ("", True)])
def test_member_joins_as_a_learner_if_etcd_has_them(version, has_learners):
    repair = replace_member(replace(SEEN, version=version), DEBIAN, "a")
    assert ("--learner" in all_text(repair)) == has_learners
