import pytest

from clusters.core.observed import HostFacts
from clusters.core.text import say

pytestmark = pytest.mark.quick


def test_host_facts_round_trip_through_json():
    facts = HostFacts(
        usable=True,
        versions=("3.6.17",),
        pullable=("3.7.4",),
        disk_free=9,
        clock_ahead=-1.25,
        reason=say("{n} no", n=1),
    )
    assert HostFacts.from_json(facts.as_json()) == facts


def test_facts_without_clock_offset_are_still_read():
    kept = HostFacts(usable=True, versions=("3.6.17",)).as_json()
    del kept["clock_ahead"]
    assert HostFacts.from_json(kept).clock_ahead is None
