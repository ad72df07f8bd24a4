"""Remedies for a member that lost its data."""

import pytest

from clusters.core.health.lost_data import (
    DataLossRemedy,
    choose_data_loss_remedy,
    describe_next_start,
)

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("voters", "serving", "lost", "cure"),
    [
        (1, 0, 1, DataLossRemedy.RECOVER),
        (2, 0, 1, DataLossRemedy.RECOVER),
        (3, 2, 1, DataLossRemedy.REPLACE),
        (3, 0, 1, DataLossRemedy.START_OTHERS),
        (3, 0, 2, DataLossRemedy.RECOVER),
        (5, 3, 2, DataLossRemedy.REPLACE),
        (5, 0, 2, DataLossRemedy.START_OTHERS),
        (5, 0, 3, DataLossRemedy.RECOVER),
    ],
)
def test_remedy_depends_on_the_other_members(voters, serving, lost, cure):
    assert choose_data_loss_remedy(voters=voters, serving=serving, lost=lost) == cure


def test_start_is_promised_only_if_repair_is_not_paused():
    assert (
        str(describe_next_start(is_repair_paused=False))
        == "The panel then starts the member."
    )
    assert "Automatic repair is paused" in str(
        describe_next_start(is_repair_paused=True)
    )
