"""The steps for a lost member and a lost quorum."""

import subprocess
from dataclasses import replace

import pytest

from clusters.core.errors import SpecError
from clusters.core.external.member_repair import MemberRepair
from clusters.core.external.quorum_repair import QuorumRepair
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_commands import ManualRestore
from clusters.core.external.restore_targets import INSTALLERS, RestoreTarget
from clusters.core.external.snapshots import OPENSHIFT
from tests.core.external.test_restore_commands import SOURCE, member

pytestmark = pytest.mark.quick
SEEN = RepairSource(
    members=(member(1, "a"), member(2, "it's"), member(3, "c")),
    answering={"1f": 7, "3f": 9},
    endpoints=("https://10.0.0.1:2379", "https://10.0.0.3:2379"),
    cluster_id="1",
)
DEBIAN = RestoreTarget.parse("debian", "")


def scripts(procedure):
    return {
        one.name: {s.member: s.text for s in one.scripts} for one in procedure.steps()
    }


def all_text(*procedures):
    return "\n".join(
        s.text for p in procedures for one in p.steps() for s in one.scripts
    )


@pytest.mark.parametrize("installer", INSTALLERS)
def test_scripts_are_valid_shell_and_remove_no_files(installer):
    target = RestoreTarget.parse(installer, "")
    text = all_text(
        MemberRepair(SEEN, target, "it's"),
        QuorumRepair(SEEN, target),
        QuorumRepair(replace(SEEN, members=()), target),
        ManualRestore(SOURCE, target, ["a"]),
    )
    subprocess.run(["sh", "-n"], input=text, text=True, check=True)
    assert "rm" not in text.split()


def test_survivors_are_saved_first_and_the_most_advanced_one_is_restored():
    steps = scripts(QuorumRepair(SEEN, DEBIAN))
    assert " ".join(steps) == (
        "look save start quorum stop compare keep-off restore verify alarms join"
    )
    assert (list(steps["restore"]), list(steps["join"])) == (["c"], ["a", "it's"])


@pytest.mark.parametrize("reason", ["damaged", "given_up"])
def test_member_with_unusable_data_does_not_rank_first(reason):
    steps = scripts(QuorumRepair(replace(SEEN, **{reason: ["3f"]}), DEBIAN))
    assert "least=7;" in steps["restore"]["a"]
    assert ("c" in steps["start"]) == (reason == "damaged")


@pytest.mark.parametrize("installer", [k for k, v in INSTALLERS.items() if v.unit])
def test_unit_is_disabled_until_its_member_joins(installer):
    target, unit = RestoreTarget.parse(installer, ""), INSTALLERS[installer].unit
    for plan in (QuorumRepair(SEEN, target), ManualRestore(SOURCE, target, ["a"])):
        steps = scripts(plan)
        assert steps["keep-off"].keys() == steps["join"].keys()
        assert f"systemctl disable {unit}" in steps["keep-off"]["it's"]
        assert f"systemctl enable --quiet {unit}" in steps["join"]["it's"]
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


def test_openshift_gets_no_commands():
    seen = replace(SEEN, application=OPENSHIFT)
    for procedure in (QuorumRepair(seen, DEBIAN), MemberRepair(seen, DEBIAN, "a")):
        assert scripts(procedure) == {"openshift": {}}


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
