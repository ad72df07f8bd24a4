"""The commands that show and carry out the takeover of a panel."""

import json

from clusters.actions.takeover import mark_restored
from clusters.models import Host


def test_the_next_step_of_a_restored_panel_is_a_command(manage, db):
    Host.objects.create(name="m1", kind="process")
    mark_restored()
    assert "etcdpanel panel take-over" in manage("show_takeover").out

    assert "m1" in manage("take_over_panel").out

    assert json.loads(manage("show_takeover", "--json").out)["status"] == "active"
