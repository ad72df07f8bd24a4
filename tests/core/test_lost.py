"""What a person can do about a member whose data is gone."""

import pytest

from clusters.core.lost import Cure, cure_for, starts


@pytest.mark.parametrize(
    ("voters", "serving", "lost", "cure"),
    [
        (1, 0, 1, Cure.RECOVER),
        (2, 0, 1, Cure.RECOVER),
        (3, 2, 1, Cure.REPLACE),
        (3, 0, 1, Cure.START_OTHERS),
        (3, 0, 2, Cure.RECOVER),
        (5, 3, 2, Cure.REPLACE),
        (5, 0, 2, Cure.START_OTHERS),
        (5, 0, 3, Cure.RECOVER),
    ],
)
def test_the_cure_depends_on_the_other_members(voters, serving, lost, cure):
    assert cure_for(voters=voters, serving=serving, lost=lost) == cure


def test_a_start_is_promised_only_where_the_panel_may_start():
    assert str(starts(hands_off=False)) == "The panel then starts the member."
    assert "Automatic repair is paused" in str(starts(hands_off=True))
