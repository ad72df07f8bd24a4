"""The panel accepts the commands that an analysis advises, in their order."""

import shlex

import pytest

from clusters.core.analysis.finding import find_cause
from clusters.core.reconfiguration.options import apply_option_changes, quota_problems
from clusters.models import Operation
from tests import builders
from tests.core.analysis.builders import GB, MB, result, stored, written
from tests.core.analysis.test_finding import CASES

RESULTS = {
    **{name: measured for name, (measured, *_) in CASES.items()},
    "full with a quota that stays": result(stored(old=2 * GB)),
    "full with a small quota": result(stored(old=16 * MB), quota=16 * MB),
    "full of free pages": result(stored(), free=2 * GB),
    "last resort": result(written(rate=3000), size=MB),
}
del RESULTS["one lease that fills the database"]  # its quota is below the panel's least


@pytest.mark.parametrize("members", [1, 2, 3])
def test_every_advised_command_starts_its_operation(manage, members):
    cluster = builders.record_observations(builders.cluster_row(members=members))
    spec = cluster.to_spec()
    findings = (
        find_cause(r, spec, may_maintain=False).finding for r in RESULTS.values()
    )
    cures = {
        cure.command: cure for each in findings for cure in each.cures if cure.command
    }
    kinds = set()

    for command, cure in cures.items():
        program, name, *words, wait = shlex.split(command)
        answer = manage(name.replace("-", "_"), *words)

        assert (program, wait, answer.code) == ("etcdpanel", "--wait", 0), answer.err
        operation = Operation.objects.get(state="queued")
        options = operation.request["options"].items()
        assert {n: str(v) for n, v in options} == {
            s.name: s.value for s in cure.settings
        }
        kinds.add(operation.kind)
        operation.delete()

    assert kinds == {"configure", "free_space", "defragment"}


@pytest.mark.parametrize("name", RESULTS)
def test_no_options_are_advised_while_the_size_would_exceed_their_quota(name):
    measured = RESULTS[name]
    cures = find_cause(measured, builders.spec(), may_maintain=False).finding.cures
    options = {"quota_backend_bytes": measured.quota or -1}
    size = measured.quota or 0  # it may be full by the time of the first step
    problems = []

    for cure in cures:
        if "free-space" in cure.command:
            size = 0
        elif cure.settings:
            changes = {s.name: int(s.value) for s in cure.settings if s.value.isdigit()}
            problems += quota_problems(apply_option_changes(options, changes), size)

    assert problems == []
