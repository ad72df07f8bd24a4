"""The number of restart rounds needed to change etcd options."""

import pytest

from clusters.core.reconfiguration.options import (
    apply_option_changes,
    plan_option_rounds,
)

pytestmark = pytest.mark.quick


def timing(heartbeat, election):
    return {"heartbeat_interval": heartbeat, "election_timeout": election}


@pytest.mark.parametrize(
    ("now", "then", "between"),
    [
        ({}, {"log_level": "warn"}, None),
        ({}, timing(200, 2000), None),
        ({}, timing(1500, 15_000), timing(100, 15_000)),
        (timing(1500, 15_000), {}, timing(100, 15_000)),
        (timing(1500, 15_000), timing(10, 500), timing(10, 15_000)),
    ],
)
def test_election_timeout_covers_every_heartbeat_in_each_round(now, then, between):
    assert plan_option_rounds(now, then) == ((between, then) if between else (then,))


def test_none_resets_an_option_to_the_etcd_default():
    now = {"log_level": "warn", "max_wals": 3}
    assert apply_option_changes(now, {"max_wals": None}) == {"log_level": "warn"}
    assert apply_option_changes(now, {"quota_backend_bytes": 0}) == now
