"""When a join defragments its new member, and what the step then reports."""

from dataclasses import replace

import pytest

from clusters.engine.steps import replayed_space


@pytest.mark.parametrize(
    "case",
    [
        ("3.5.36", False, 1, "it was defragmented"),
        ("3.5.21", False, 0, "was not defragmented. In rare cases"),
        ("3.5.21", True, 1, "NOSPACE alarm was disarmed"),
    ],
)
def test_an_unsafe_release_is_defragmented_only_if_writes_are_blocked(
    cluster, change, world, monkeypatch, case
):
    version, has_alarm, count, message = case
    observe, filled = replayed_space.AwaitMemberWithSpace.observe, set()

    def fill_and_observe(self, job):
        name = job.member.name
        if name not in filled:
            filled.add(name)
            world.fill(f"a-{name}", 8 * 1024**3)
            if has_alarm:
                world.raise_alarm(
                    f"a-{name}", observe(self, job).reports[name].member_id
                )
        found = observe(self, job)
        alarms = ("NOSPACE",) * has_alarm  # the fake reports none in its status
        report = replace(found.reports[name], version=version, alarms=alarms)
        return replace(found, reports={name: report})

    monkeypatch.setattr(
        replayed_space.AwaitMemberWithSpace, "observe", fill_and_observe
    )
    done = change("add", accept=["size_even"])

    assert done.state == "succeeded"
    assert [call["verb"] for call in world.calls()].count("member_defragment") == count
    assert message in " ".join(step.message for step in done.steps)
