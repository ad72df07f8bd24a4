"""A recorded home still knows the damage that only a read has found."""

import pytest

from tests.promises.opening import homes_with
from tests.promises.record_damage import describe_damage

pytestmark = pytest.mark.real

HOMES = homes_with("damage")


def test_a_lost_snapshot_and_its_faulty_copy_are_still_reported(opened):
    recorded = opened.recorded["damage"]
    assert recorded["faulty_files"]
    assert describe_damage(opened, recorded["snapshot"]) == recorded
