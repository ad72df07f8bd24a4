"""Only an external cluster that was restored has an entry that is no key."""

from dataclasses import replace

import pytest

from clusters.engine.metrics.targets import TargetLoader
from clusters.models import MetricScrape
from tests.engine.external.surveys import answers_of, check_with

REVISION = 2 * 10**9


@pytest.mark.parametrize(("index", "is_restored"), [(9, True), (REVISION + 9, False)])
def test_the_raft_index_tells_a_restore_from_own_writes(db, index, is_restored):
    (answer,) = answers_of(["only"])
    report = replace(answer.report, revision=REVISION, raft_index=index)
    cluster = check_with("a", [replace(answer, report=report)])
    (due,) = TargetLoader().load([MetricScrape(cluster=cluster)], 0)
    assert [target.is_restored for target in due.targets] == [is_restored]
